// Command calls starts a relay, and records which code runs for a deposit and for a fetch.
//
// It must be built with -cover and -covermode=atomic. It writes the coverage of each call to a
// folder named after the call, in the folder that its argument names.
package main

import (
	"context"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"runtime/coverage"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
)

func main() {
	// With one processor, the goroutines that Serve starts run before the first answer arrives.
	runtime.GOMAXPROCS(1)
	if err := run(context.Background(), os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, folder string) error {
	c, _, err := config.Load(config.Flags{}, []string{"HOLDMAIL_DATA=" + filepath.Join(folder, "data"), "ARCHON_BIND_ADDRESS=127.0.0.1"})
	if err != nil {
		return err
	}
	c.Port = 0
	relay, err := server.New(context.Background(), c, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	go relay.Serve(ctx) // until the process ends
	wallet, err := client.New("http://" + relay.Addr().String())
	if err != nil {
		return err
	}
	if err := wallet.Health(ctx); err != nil {
		return err
	}
	owner, err := identity.New()
	if err != nil {
		return err
	}
	if err := record(filepath.Join(folder, "deposit"), func() error {
		_, err := wallet.Deposit(ctx, identity.SampleEnvelope(100, owner.KeyID()))
		return err
	}); err != nil {
		return err
	}
	return record(filepath.Join(folder, "fetch"), func() error {
		_, err := wallet.Fetch(ctx, owner)
		return err
	})
}

// record writes the coverage of one call to a new folder.
func record(folder string, call func() error) error {
	if err := os.Mkdir(folder, 0o700); err != nil {
		return err
	}
	if err := coverage.ClearCounters(); err != nil {
		return err
	}
	if err := call(); err != nil {
		return err
	}
	if err := coverage.WriteMetaDir(folder); err != nil {
		return err
	}
	return coverage.WriteCountersDir(folder)
}
