// Package e2e tests the built binary from outside: over HTTP, with signals and on
// full disks. Of the relay's own packages it uses only the storage engine, to check
// the file of a relay that has stopped.
//
// File names begin with their theme:
//
//	contract_  what each HTTP call answers
//	clients_   browsers and other people's libraries
//	crash_     killed relays, full disks and disk errors
//	disks_     what works on the disks that people have
//	verdicts_  what each command says of a database or a journal that it cannot use
//	clocks_    wrong clocks, as on boards without a clock chip
//	soak_      everything at the same time, for minutes or hours
//	power_     power cuts
//	limits_    budgets, caps, floods and slow clients
//	ways_      one contract on each way in: HTTPS, proxies, Tor and Archon's gateway
//	https_     certificates, from files and by ACME
//	senders_   standard DIDComm senders, groups and repeated envelopes
//	deliver_   envelopes that the relay forwards to other relays
//	several_   relays that share one Redis server
//	tor_       onion services
//	root_      the folder that keeps the tests away from the machine's own relay
//	status_    the figures that the operator sees
//	webhook_   sealed webhooks and the home computer
//	hostile_   commands that talk to a hostile relay
//	migrate_   mail that moves between Redis and a file
//	openpayload_  the relay, cache, archive and directory of OpenPayload
//	boards_    the ARM binaries, in an emulator
//	bench_     benchmarks
//	load_      relays under load: several on a Redis server, and two versions in turns
//	helper_    what the tests share: a relay, a wallet, a home computer, a disk
//
// docs/dev/testing.md describes the build tags slow and long. The reports of "make load" and "make compare" also need
// the build tag load.
package e2e

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/testenv"
)

func TestMain(m *testing.M) {
	testenv.Clear()
	os.Exit(buildAndRun(m))
}

func buildAndRun(m *testing.M) int {
	if err := hideMounts(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	dir, err := os.MkdirTemp("", "holdmail-e2e-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	if err := makeMachineRoot(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(machineRoot)
	binary = filepath.Join(dir, "holdmail")
	tested = binary
	err = build(binary, "CGO_ENABLED=0")
	if other := os.Getenv("HOLDMAIL_E2E_BINARY"); other != "" { // to compare versions, with -count=1
		binary, tested = other, other
		err = checkNoRelayInstalled()
	}
	if err == nil && raced {
		tested = filepath.Join(dir, "holdmail-watched")
		err = build(tested, "CGO_ENABLED=1", "GOFLAGS=-race "+os.Getenv("GOFLAGS"))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	// Most of these tests wait more than they compute.
	if err := flag.Set("test.parallel", "8"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	code := m.Run()
	for _, end := range atExit {
		end()
	}
	return code
}
