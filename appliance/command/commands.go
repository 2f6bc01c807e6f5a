package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/homecmd"
	"github.com/holdmail/holdmail/appliance/internal/home/hookcmd"
	"github.com/holdmail/holdmail/appliance/internal/home/pullcmd"
	"github.com/holdmail/holdmail/appliance/internal/home/upgrade"
	"github.com/holdmail/holdmail/appliance/internal/wallet/fetchcmd"
	"github.com/holdmail/holdmail/appliance/internal/wallet/identitycmd"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inboxcmd"
	"github.com/holdmail/holdmail/appliance/internal/wallet/policycmd"
	"github.com/holdmail/holdmail/appliance/internal/wallet/readcmd"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sendcmd"
	"github.com/holdmail/holdmail/appliance/internal/wallet/walletcmd"
)

// clientCommands are the commands for mail and webhooks, which all systems have. The help lists commands in the order
// of their fields. A command whose help does not fit on one line of that list has a summary.
type clientCommands struct {
	Send     sendcmd.Send           `cmd:"" group:"owner" summary:"Send an encrypted message." help:"Encrypt a message, and send it to the recipient's relay."`
	Read     readcmd.Read           `cmd:"" group:"owner" summary:"Read your new messages, or a conversation." help:"Fetch and print your new messages, or print a conversation. The messages stay on this computer."`
	Inbox    inboxcmd.Inbox         `cmd:"" group:"owner" help:"Read, search and answer your mail in a browser."`
	Reply    sendcmd.Reply          `cmd:"" group:"owner" help:"Answer a message by its number."`
	Contact  walletcmd.Contacts     `cmd:"" group:"owner" summary:"Save your friends' addresses under their names." help:"Save your friends' addresses (DIDs) under their names."`
	Identity identitycmd.Identities `cmd:"" group:"owner" summary:"Create, show or recover your address (DID) and keys." help:"Create, show or recover your identity: your keys, and the address (DID) that others write to."`
	Outbox   sendcmd.Outbox         `cmd:"" group:"owner" summary:"List, send or cancel undelivered messages." help:"List, send or cancel the messages that \"holdmail send\" has not delivered yet."`
	Delete   walletcmd.Delete       `cmd:"" group:"owner" summary:"Delete messages from this computer." help:"Delete messages and their attachments from this computer."`
	Remove   walletcmd.Remove       `cmd:"" group:"owner" help:"Delete your messages at the relay without saving them."`
	Policy   policycmd.Policies     `cmd:"" group:"owner" help:"Have your relay copy, forward, archive or refuse your mail."`
	Deposit  walletcmd.Deposit      `cmd:"" group:"owner" summary:"For scripts: hand a relay an encrypted message." help:"For scripts: hand a relay an envelope, which is a message that is already encrypted."`
	Deliver  walletcmd.Deliver      `cmd:"" group:"owner" summary:"For scripts: have one relay pass a message to another." help:"For scripts: ask a relay to pass an envelope on to another relay."`
	Fetch    fetchcmd.Fetch         `cmd:"" group:"owner" summary:"For scripts: collect your mail without decrypting it." help:"For scripts: download your envelopes without decrypting them, and remove them from the relay."`
	Pair     homecmd.Pair           `cmd:"" group:"home" summary:"Pair this computer with a relay." help:"Create this computer's key for webhook deliveries, and print the setup code for the relay."`
	Hook     hookcmd.Hooks          `cmd:"" group:"home" summary:"Create webhook URLs, see what arrived, and replay it." help:"Create and list webhook URLs, see what arrived, and replay it."`
	Pull     pullcmd.Pull           `cmd:"" group:"home" summary:"Fetch webhooks, and pass them to your program." help:"Fetch webhook deliveries from a relay, and pass them to a program on this computer."`
}

// probeCommands test a relay from any system.
type probeCommands struct {
	Selftest cli.Selftest `cmd:"" group:"operator" summary:"Test a relay with a message." help:"Test a relay: hand it a test message, fetch the message, and remove it."`
	Health   health       `cmd:"" group:"operator" summary:"For scripts: check that a relay can accept mail." help:"Report through the exit code whether a relay can accept mail."`
}

// run runs the sub-command that args name and returns the exit code. Without args it
// prints the help.
func run(ctx context.Context, args []string) int {
	args = spellOut(args)
	if code, done := runUnparsed(ctx, args); done {
		return code
	}
	parser := parserFor(args[0])
	line, err := readLine(parser, args)
	if err != nil {
		return cli.Fail(err)
	}
	command, err := parser.Parse(line.Words)
	if err != nil {
		return cli.Fail(cmp.Or(explainGuess(line.Words), fmt.Errorf("%w%s; see %s --help", parseError{err}, rightForm(err), namedCommand(err))))
	}
	if message, ok := reflect.TypeAssert[interface{ SetLine(sendcmd.Line) }](command.Selected().Target.Addr()); ok {
		message.SetLine(line)
	}
	cli.WarnEach(argumentWarnings(command))
	if err := checkTorsocks(command); err != nil {
		return cli.Fail(err)
	}
	if err := runnerOf(command)(ctx); err != nil {
		return cli.Fail(err)
	}
	return 0
}

// runnerOfAny returns a function that calls the method Run of the parsed command.
func runnerOfAny(command *kong.Context) func(context.Context) error {
	return func(ctx context.Context) error {
		// kong binds a value by its concrete type. The nil pointer names the interface that the Run methods ask for.
		command.BindTo(ctx, (*context.Context)(nil))
		if atHome, ok := reflect.TypeAssert[interface{ SetVersion(cli.Version) }](command.Selected().Target.Addr()); ok {
			atHome.SetVersion(cli.LinkedVersion(version))
		}
		return command.Run(cli.LinkedVersion(version), upgrade.Linked{Version: version, CommitTime: commitTime})
	}
}

// namedCommand returns the command that the rejected command line names, as far as it could be parsed.
func namedCommand(err error) string {
	name := "holdmail"
	if rejected, ok := errors.AsType[*kong.ParseError](err); ok {
		for _, part := range rejected.Context.Path {
			if part.Command != nil {
				name = part.Command.FullPath()
			}
		}
	}
	return name
}
