//go:build !linux

package command

import (
	"context"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/atlogin"
	"github.com/holdmail/holdmail/appliance/internal/home/homecmd"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/wallet/walletcmd"
)

func whereToStart() string {
	return `To send and read mail:        holdmail identity new --relay URL
To receive webhooks at home:  holdmail pair --relay URL
The relay itself runs on Linux.
`
}

// commands is the command line.
type commands struct {
	clientCommands
	Mailbox struct {
		Show walletcmd.MailboxShow `cmd:"" help:"List the messages that wait for you at a relay: id, bytes, age and keys."`
	} `cmd:"" group:"owner" help:"List the messages that wait for you at a relay."`
	Doctor homecmd.Doctor `cmd:"" group:"home" help:"Find out why webhook deliveries do not arrive, and what to do."`
	Setup  homecmd.Setup  `cmd:"" group:"home" summary:"Set up holdmail pull as a service." help:"With --pull, set up holdmail pull as a service that starts when you log in."`
	probeCommands
	Version showVersion `cmd:"" group:"any" help:"Print the version, as --version does."`
}

// commandGroups has the headings of the help, which say who uses the commands.
func commandGroups() kong.Groups {
	return kong.Groups{
		"operator": "To test a relay:",
		"owner":    "For the owner of a mailbox, and for senders:",
		"home":     "For a home computer that receives webhooks:",
		"any":      "For everybody:",
	}
}

// pullLog returns the command that shows the log of holdmail pull, or "" if pull has no service.
func pullLog() string { return homecmd.LogCommand() }

// pullStop also names the way back, because on Windows the service stays off after the next login.
func pullStop() string {
	return service.TurnOffCommand() + "\nto turn it on again: " + service.RestartCommand()
}

func withDefaults(args []string) []string { return args }

// runUnparsed answers a command of the relay or runs the service, and reports whether it has. The log of the service must
// get the errors of the parser too.
func runUnparsed(ctx context.Context, args []string) (code int, done bool) {
	if slices.Equal(args, []string{"pull", atlogin.Flag}) {
		return homecmd.AsService(ctx, func(ctx context.Context) int { return run(ctx, args[:1]) }), true
	}
	if !isForRelay(args[0], args[1:]) {
		return 0, false
	}
	return cli.Fail(cli.ErrRelayOnly), true
}

func isForRelay(command string, rest []string) bool {
	switch command {
	case "serve", "config", "status", "page", "backup", "restore", "salvage", "migrate", "check", "openpayload", "tor":
		return true
	case "setup":
		return slices.ContainsFunc(rest, func(word string) bool {
			return strings.HasPrefix(word, "-") && !slices.Contains([]string{"--pull", "--help", "-h"}, word)
		})
	case "mailbox":
		return len(rest) > 0 && slices.Contains([]string{"allow", "deny", "list"}, rest[0])
	}
	return false
}

func runnerOf(command *kong.Context) func(context.Context) error { return runnerOfAny(command) }

// prepare returns the options that the help of a command needs on this system.
func prepare(reflect.Value) []kong.Option {
	return []kong.Option{kong.Vars{"state": settings.ShownState, "checked": "home, which is what this computer needs to fetch webhooks"}}
}
