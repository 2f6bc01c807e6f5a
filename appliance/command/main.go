// Package command is the program holdmail: the list of its commands, their parser and their help. The commands
// themselves are below internal.
//
// The exit code is 0 for success, 75 if a call to a relay may succeed later, 78 if a setting of the relay is wrong or its
// database is damaged, and 1 for any other error.
//
// This package is a part of the program holdmail. To run a relay, begin with
// [github.com/holdmail/holdmail/appliance].
//
// The room command may import: operator, wallet, home, cli, config, status, outgoing, did, base.
package command

import (
	"os"
	_ "time/tzdata" // for TZ on a system without zone files, such as the image

	"github.com/holdmail/holdmail/appliance/internal/cli"
)

// Main runs the command in os.Args, and exits. Its arguments are what packaging/version prints, without and with --time.
func Main(linkedVersion, linkedTime string) {
	version, commitTime = linkedVersion, linkedTime
	unquoteEnvironment()
	os.Exit(run(cli.UntilSignal(), os.Args[1:]))
}
