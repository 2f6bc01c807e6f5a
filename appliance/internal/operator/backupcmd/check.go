package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
)

// Check reads all mail of a relay, and says what is damaged.
type Check struct {
	File string `arg:"" optional:"" help:"Database of a stopped relay. The default is the database of the relay on this machine, even while it is running."`
	relaycli.RelaySocket
}

// Run asks the relay if it is running.
func (c Check) Run(ctx context.Context) error {
	if c.File != "" {
		return checkFile(ctx, c.File)
	}
	relay, err := findRelay(ctx, c.RelaySocket)
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	if relay.socket == "" {
		return checkFile(ctx, filepath.Join(relay.folder, config.DatabaseName))
	}
	show := cli.NewProgress()
	found, err := control.Check(ctx, relay.socket, func(n int64) { show.Line("reading the mail: %s", spelling.SizeText(n)) })
	show.Clear()
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	return report(found)
}

// report prints what a check has found. It returns an error if anything is damaged.
func report(found control.Findings) error {
	fmt.Printf("messages: %d (%d bytes)\n", found.Messages, found.Bytes)
	for _, kind := range found.Others {
		fmt.Printf("%s: %d\n", terminal.Line(kind.Name), kind.Records)
	}
	if len(found.Damaged) == 0 {
		return nil
	}
	fmt.Println("damaged:")
	for _, what := range found.Damaged {
		fmt.Println(" ", terminal.Line(what))
	}
	return errors.New(`some of the mail is damaged: check the disk, unless the file was copied while a relay was running; "holdmail salvage" copies the rest into a new database`)
}

// checkFile reads everything in the file, and then tests a relay that uses a copy of it.
func checkFile(ctx context.Context, file string) error {
	settings, err := trialSettings()
	if err != nil {
		return err
	}
	found, err := engine.CheckFile(ctx, settings, file)
	if errors.Is(err, bolt.ErrInUse) {
		return fmt.Errorf("checking %s: %w", file, errRelayRuns)
	}
	if err == nil {
		err = report(found)
	}
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	err = trialOnCopy(ctx, settings, file)
	if durable.IsFull(err) {
		fmt.Println("nothing is damaged; no deposit is tried, because the disk has no room for a copy")
		return nil
	}
	return err
}

var errRelayRuns = errors.New("a relay is using it: stop the relay first")

// trialOnCopy copies the file into a temporary folder beside it, because a relay changes its database.
func trialOnCopy(ctx context.Context, settings config.Config, file string) (err error) {
	// The folder stays relative, so that the folders above it may be closed to this user.
	if settings.DataFolder, err = bolt.MakeTemporaryFolder(file); err != nil {
		return fmt.Errorf("making room for a copy of %s: %w", file, boltfile.Judge(ctx, file, boltfile.Store, err))
	}
	defer func() { err = errors.Join(err, os.RemoveAll(settings.DataFolder)) }()
	if err := copyClosed(file, filepath.Join(settings.DataFolder, config.DatabaseName)); err != nil {
		return fmt.Errorf("copying %s: %w", file, boltfile.Judge(ctx, file, boltfile.Store, err))
	}
	return trialBelowLimit(ctx, settings, bolt.CanGrow)
}

// trialBelowLimit runs the trial, unless the file is too large to accept a deposit. That refusal would look like damage.
func trialBelowLimit(ctx context.Context, settings config.Config, canGrow func(size int64) error) error {
	file, err := os.Stat(filepath.Join(settings.DataFolder, config.DatabaseName))
	if err != nil {
		return err
	}
	if err := canGrow(file.Size()); err != nil {
		fmt.Printf("nothing is damaged; no deposit is tried, because %v\n", err)
		return nil
	}
	return trial(ctx, settings)
}

// copyClosed copies a database that no process has open.
func copyClosed(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	if err := filelock.Try(in, filelock.Shared); errors.Is(err, filelock.ErrBusy) {
		return errRelayRuns
	} else if err != nil {
		return err
	}
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}

// trialSettings returns settings for a relay on a free local port that has space for one more
// message, however full its database is.
func trialSettings() (config.Config, error) {
	c, _, err := config.Load(config.Flags{}, []string{"HOME=/", "ARCHON_BIND_ADDRESS=127.0.0.1", "HOLDMAIL_CONTROL=off", "HOLDMAIL_DISK_FLOOR=0"})
	c.Port = 0
	c.Caps.TotalBytes *= 1 << 20
	c.Caps.TotalMessages *= 1 << 20
	return c, err
}

// trial starts a relay with the settings, runs the selftest against it, and stops it.
func trial(ctx context.Context, settings config.Config) error {
	relay, err := server.New(ctx, settings, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	ended := make(chan error)
	go func() { ended <- relay.Serve(running) }()
	address := "http://" + relay.Addr().String()
	caller, err := client.New(address)
	if err == nil {
		err = cli.RunSelftest(ctx, address, caller, client.SelftestOptions{})
	}
	stop()
	return errors.Join(err, <-ended, relay.Close())
}

// Salvage copies what can be read of a damaged database.
type Salvage struct {
	Old string `arg:"" help:"Damaged database. It is not changed."`
	New string `arg:"" help:"New file for the mail that can be read."`
	relaycli.ServiceSettings
}

// Run prints what cannot be copied, and then what was.
func (s Salvage) Run(ctx context.Context) error {
	c, err := s.Candidates().Stopped()
	if err != nil {
		return err
	}
	lost := 0
	done, err := server.Salvage(ctx, c, s.Old, s.New, func(what string) {
		lost++
		if lost == 1 {
			fmt.Println("cannot be read:")
		}
		fmt.Println(" ", what)
	})
	if err != nil {
		return cli.Interrupted(ctx, explainSalvage(err))
	}
	printSalvaged(done)
	cli.WarnIfReadable(s.New)
	fmt.Printf("To use %s, run: holdmail restore %s\n", s.New, s.New)
	if lost > 0 {
		fmt.Fprintf(os.Stderr, "holdmail: warning: some of %s cannot be read, as listed above; a backup may have it\n", s.Old)
	}
	return nil
}

// explainSalvage says what to do after an error.
func explainSalvage(err error) error {
	switch {
	case errors.Is(err, bolt.ErrInUse):
		return fmt.Errorf("%w: stop the relay first (%s)", err, installed.How().Service("stop"))
	case errors.Is(err, bolt.ErrAddressSpace):
		return fmt.Errorf("%w: salvage this file on a 64-bit machine", err)
	}
	return err
}

// printSalvaged prints how many records of each kind were copied.
func printSalvaged(done bolt.Salvaged) {
	fmt.Printf("messages copied: %d (%s)\n", done.Held.Messages, spelling.SizeText(done.Held.Bytes))
	for _, kind := range done.Checked.Counts {
		size := ""
		if kind.Name == bolt.DeliveriesName {
			size = " (" + spelling.SizeText(done.Deliveries.Bytes) + ")"
		}
		if kind.Records > 0 && kind.Name != bolt.MessagesName {
			fmt.Printf("%s copied: %d%s\n", kind.Name, kind.Records, size)
		}
	}
}
