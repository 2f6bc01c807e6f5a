package command

import (
	"context"
	"reflect"
	"slices"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/operator/backupcmd"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycmd"
	"github.com/holdmail/holdmail/appliance/internal/operator/servecmd"
	"github.com/holdmail/holdmail/appliance/internal/operator/setupcmd"
	"github.com/holdmail/holdmail/appliance/internal/operator/takeover"
	"github.com/holdmail/holdmail/appliance/internal/operator/torcmd"
)

func whereToStart() string {
	return `To set up a relay, step by step:  ` + installed.How().SetUp("setup") + `
To send and read mail:            holdmail identity new --relay URL
To receive webhooks at home:      holdmail pair --relay URL
`
}

// commands is the command line.
type commands struct {
	clientCommands
	Setup   setupcmd.Setup           `cmd:"" group:"any" summary:"Set up the relay, or holdmail pull as a service." help:"Set up the relay by answering questions. With a flag, set up HTTPS, a list of owners, a home computer, nightly backups, another disk for the mail, or holdmail pull as a service."`
	Doctor  relaycmd.Doctor          `cmd:"" group:"any" summary:"Find out what is wrong, and what to do." help:"Find out what is wrong with the relay on this machine, or why webhook deliveries do not arrive, and what to do."`
	Version showVersion              `cmd:"" group:"any" help:"Print the version, as --version does."`
	Status  relaycmd.Status          `cmd:"" group:"operator" summary:"Show what the relay holds, and any problems." help:"Show what the relay on this machine holds, and any problems."`
	Page    relaycmd.Page            `cmd:"" group:"operator" summary:"Open the status page in a browser." help:"Open the status page of the relay on this machine, and print a link to it."`
	Config  relaycmd.ConfigCommands  `cmd:"" group:"operator" summary:"Show or change the relay's settings." help:"Show the settings of the relay on this machine, or change them and restart it."`
	Mailbox relaycmd.MailboxCommands `cmd:"" group:"operator" summary:"Choose who may have a mailbox, or list your waiting mail." help:"Choose who may have a mailbox at the relay on this machine, or list the messages that wait for you at a relay."`
	Backup  backupcmd.Backup         `cmd:"" group:"operator" summary:"Back up the mail, or the whole relay." help:"Save all mail of the relay on this machine, or the whole relay, even while it is running."`
	Restore backupcmd.Restore        `cmd:"" group:"operator" summary:"Restore a backup." help:"Restore the mail, or the whole relay, from a backup."`
	Tor     torcmd.Setup             `cmd:"" group:"operator" summary:"Make the relay reachable through Tor." help:"Make this relay reachable through Tor, and print its address."`
	Serve   servecmd.Serve           `cmd:"" group:"operator" summary:"Run the relay in the foreground." help:"Run the relay in the foreground, until Ctrl-C or SIGTERM."`
	probeCommands
	Check   backupcmd.Check              `cmd:"" group:"operator" summary:"Look for damage in a database." help:"Look for damage in the database of the relay on this machine, or in another database. Nothing is changed."`
	Salvage backupcmd.Salvage            `cmd:"" group:"operator" summary:"Rescue the readable parts of a damaged database." help:"Copy the readable parts of a damaged database into a new one."`
	Migrate backupcmd.Migrate            `cmd:"" group:"operator" summary:"Copy the data from Redis to a file, or back." help:"Copy a relay's data from Redis to a database file, or back, even while the relay is running."`
	Payload relaycmd.OpenPayloadCommands `cmd:"" group:"operator" name:"openpayload" summary:"Manage DIDs and tokens of the OpenPayload protocol." help:"Only for OpenPayload, another messaging protocol: list and remove its DIDs at the relay on this machine, and create its tokens for live receive."`
}

// commandGroups has the headings of the help, which say who uses the commands.
func commandGroups() kong.Groups {
	return kong.Groups{
		"operator": "For the operator of a relay:",
		"owner":    "For the owner of a mailbox, and for senders:",
		"home":     "For a home computer that receives webhooks:",
		"any":      "For a relay or a home computer:",
	}
}

// pullLog returns the command that shows the log of holdmail pull, or "" if pull has no service.
func pullLog() string { return service.LogCommand() }

// pullStop returns the command that stops the service of holdmail pull.
func pullStop() string { return service.TurnOffCommand() }

// withDefaults adds the value that a flag has if it is given without one.
func withDefaults(args []string) []string {
	if slices.Equal(args, []string{"setup", "--pull"}) {
		return slices.Concat(args, []string{service.Caller()})
	}
	return args
}

// runUnparsed runs a command line that the parser does not know, and reports whether it was one.
func runUnparsed(ctx context.Context, args []string) (code int, done bool) {
	switch args[0] {
	case takeover.Flag:
		return takeover.Main(ctx, args[1:]), true
	case torcmd.PurgeFlag:
		return torcmd.Purge(ctx, args[1:]), true
	case setupcmd.UpdateFlag:
		return setupcmd.UpdateService(ctx), true
	}
	return 0, false
}

// runnerOf is like runnerOfAny, and calls serve itself.
func runnerOf(command *kong.Context) func(context.Context) error {
	// Called by kong, a relay would keep kong's model in memory for as long as it runs.
	if relay, ok := reflect.TypeAssert[servecmd.Serve](command.Selected().Target); ok {
		return func(ctx context.Context) error { return relay.Run(ctx, cli.LinkedVersion(version)) }
	}
	return runnerOfAny(command)
}

// prepare completes a command of this system before kong reads it, and returns the options that its help needs.
func prepare(command reflect.Value) []kong.Option {
	switch command := command.Addr().Interface().(type) {
	case *servecmd.Serve:
		command.Flags = config.NewFlags()
		return []kong.Option{config.HelpGroups()}
	case *torcmd.Setup:
		return []kong.Option{kong.Vars{"torrc": torcmd.SystemTorrc}}
	}
	return nil
}
