// Package e2e tests the built binary from outside: over HTTP, with signals and on
// full disks. Of the relay's own packages it uses only the storage engine, to check
// the file of a relay that has stopped.
//
// File names begin with their theme:
//
//	contract_  what each HTTP call answers
//	clients_   browsers and other people's libraries
//	crash_     killed relays, full disks and disk errors
//	clocks_    wrong clocks, as on boards without a clock chip
//	soak_      everything at the same time, for minutes or hours
//	power_     power cuts
//	limits_    budgets, caps, floods and slow clients
//	https_     certificates, from files and by ACME
//	senders_   standard DIDComm senders, groups and repeated envelopes
//	deliver_   envelopes that the relay forwards to other relays
//	several_   relays that share one Redis server
//	tor_       onion services
//	status_    the figures that the operator sees
//	webhook_   sealed webhooks and the home computer
//	hostile_   commands that talk to a hostile relay
//	migrate_   mail that moves between Redis and a file
//	openpayload_  the relay, cache, archive and directory of OpenPayload
//	boards_    the ARM binaries, in an emulator
//	bench_     benchmarks
//	load_      relays that share a Redis server, under load
//	helper_    what the tests share: a relay, a wallet, a home computer, a disk
//
// Tests that take long, or need root or other programs than Go, have the build tag slow. "make check" runs them.
// The report of "make load" also needs the build tag load.
package e2e

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
)

// binary is the path of holdmail, built as it ships. The path tested is that of the
// same program with the race detector, if the tests run with it too.
var binary, tested string

// atExit are functions that run after the last test. They end what several tests
// share.
var atExit []func()

// build builds holdmail at path, with additional environment variables.
func build(path string, settings ...string) error {
	cmd := exec.Command("go", "build", "-buildvcs=false", "-o", path, "github.com/holdmail/holdmail/cmd/holdmail")
	cmd.Env = append(os.Environ(), settings...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building holdmail: %w\n%s", err, out)
	}
	return nil
}

// watchSource reads the source folders of the program. The go command records what a
// test reads, and does not reuse a cached result after a change. It cannot see which
// files the compiler reads for the test.
var watchSource = sync.OnceFunc(func() {
	err := filepath.WalkDir("../../..", func(path string, d fs.DirEntry, err error) error {
		if err == nil && (d.Name() == "node_modules" || d.Name() == ".git") {
			return fs.SkipDir
		}
		return err
	})
	if err != nil {
		panic(err) // the tests run in the source tree
	}
})
