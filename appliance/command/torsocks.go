package command

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/internal/base/torsocks"
	"github.com/holdmail/holdmail/appliance/internal/cli"
)

// checkTorsocks warns of the calls that torsocks does not cover, and returns an error for a command that would start such
// calls. Package outgoing covers the calls of the command itself.
func checkTorsocks(line *kong.Context) error {
	proxy, under, err := torsocks.Address()
	command := line.Selected().Path()
	switch {
	case !under, command == "version":
		return nil
	case command == "serve":
		// Only the settings of a relay can hide it. They also keep the keys of DIDs away from the exits of Tor.
		torsocks.Ignore()
		cli.Warn("torsocks has no effect on the relay, which hides its IP address only if its only outside address is an onion: see holdmail tor --help")
		return nil
	case err != nil:
		return err
	case command == "setup" && hasFlag(line, "pull"):
		return fmt.Errorf("a service does not run under torsocks, so nothing was changed: put HOLDMAIL_PULL_SOCKS=%s into pull.env, and run this without torsocks", proxy)
	case command == "setup" && hasFlag(line, "https"):
		return errors.New("a relay with a domain calls without Tor, so nothing was changed: run this without torsocks")
	case !isForClients(command):
		cli.Warn("torsocks covers only the calls of this command: the relay and the service of pull follow their own settings")
	}
	return nil
}

func hasFlag(line *kong.Context, name string) bool {
	return slices.ContainsFunc(line.Path, func(part *kong.Path) bool { return part.Flag != nil && part.Flag.Name == name })
}

// isForClients reports whether a command leaves the services of this machine alone.
func isForClients(command string) bool {
	first, _, _ := strings.Cut(command, " ")
	type clients struct {
		clientCommands
		probeCommands
	}
	_, found := reflect.TypeFor[clients]().FieldByNameFunc(func(name string) bool { return strings.EqualFold(name, first) })
	return found || command == "mailbox show"
}
