// Command holdmail holds mail for people while they are offline. It is a DIDComm relay, a relay for webhooks, and the
// client for both.
//
// The room cmd may import: command.
package main

import "github.com/holdmail/holdmail/appliance/command"

// The scripts and make set these with -ldflags "-X main.version=v1.2.3".
var version, commitTime string

func main() { command.Main(version, commitTime) }
