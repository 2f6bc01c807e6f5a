// Command holdmail holds mail for people while they are offline. It is a DIDComm relay,
// a relay for webhooks, and the client for both.
//
// The list of commands is here, and the commands are below internal. The
// exit code is 0 for success, 75 if a call to a relay may succeed later, 78 if a setting
// of the relay is wrong or its database is damaged, and 1 for any other error.
package main

import (
	"os"
	_ "time/tzdata" // for TZ on a system without zone files, such as the image

	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
)

func main() {
	unquoteEnvironment()
	os.Exit(run(cli.UntilSignal(), os.Args[1:]))
}
