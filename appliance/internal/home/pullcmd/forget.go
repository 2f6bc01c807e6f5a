package pullcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/hooks/evicted"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/storage/durable"
)

// Forget ends the pairing of this computer, after a question. It deletes the files only after the relay has ended the hooks.
func Forget(ctx context.Context, f home.Flags) error {
	switch {
	case !cli.IsTerminal(os.Stdin):
		return errors.New("--forget asks before it deletes the key: run it at a terminal")
	case f.Relay == "":
		return f.ErrNoRelay()
	}
	computer, err := f.Open()
	if err != nil {
		return err
	}
	if err := checkStopped(computer); err != nil {
		return err
	}
	atRelay, err := computer.Relay.Status(ctx)
	if err == nil {
		err = atRelay.CheckKey(computer.Key)
	}
	if err != nil {
		return errUntold(err)
	}
	fmt.Fprintf(os.Stderr, `This ends the pairing of %s with %s.
The URLs of its hooks then answer 404. The hooks end on each computer that has this key.
These are deleted here:
    the key in %s
    the hooks in %s, and their secrets
    the log in %s
These events reach no program:
    waiting at the relay: %d
    %s
`, computer.Key, f.Relay, computer.KeyFile, computer.Hooks, computer.State, atRelay.Depth, unfinished(ctx, f))
	if answer, err := cli.Ask(ctx, "Type yes to go on: "); err != nil || spelling.Word(strings.TrimSpace(answer)) != "yes" {
		return errors.New("nothing was changed")
	}
	if err := checkStopped(computer); err != nil {
		return err
	}
	if err := computer.Relay.Leave(ctx, computer.Key); err != nil {
		return errUntold(err)
	}
	if err := removeFiles(computer); err != nil {
		return fmt.Errorf("the hooks have ended at the relay, but a file stays: %w; correct that, and run this again", err)
	}
	_, err = fmt.Printf("The pairing has ended. At the relay, you can remove this setup code from CONCH_RELAY_SETUP:\n    %s\n", computer.Key.Setup().Code())
	return err
}

func errUntold(err error) error {
	return fmt.Errorf("nothing was deleted here, because the relay cannot be told: %w", err)
}

// checkStopped returns an error if a pull runs, which would register the hooks again.
func checkStopped(computer home.Computer) error {
	if isRunning(computer.State) {
		return fmt.Errorf("stop holdmail pull first; if it is a service, run: %s", service.TurnOffCommand())
	}
	return nil
}

// unfinished says how many events in the log still wait or are owed to a program.
func unfinished(ctx context.Context, f home.Flags) string {
	var waiting, owed int
	err := deliverylog.Flags{Settings: f.Settings, Key: f.Key, State: f.State}.Use(ctx, func(log deliverylog.Log) error {
		waiting, owed = 0, 0
		return deliverylog.Each(log.List(ctx, history.Selection{Owed: true}), func(e journal.Entry) error {
			if e.Waits() {
				waiting++
			} else if e.Failed() {
				owed++
			}
			return nil
		})
	})
	if err != nil && !errors.Is(err, deliverylog.ErrNoLog) {
		return fmt.Sprintf("all in the log, which cannot be read: %v", err)
	}
	return fmt.Sprintf("waiting on this computer: %d\n    failed, and not replayed: %d (%s hook log --failed lists them)", waiting, owed, cli.ProgramName())
}

// removeFiles removes the key last, so that the command can be repeated after a failure.
func removeFiles(computer home.Computer) error {
	if err := os.RemoveAll(hookfile.SecretsFile(computer.Hooks, pull.Hook{})); err != nil {
		return err
	}
	files := journal.Files(filepath.Join(computer.State, settings.JournalName))
	for _, name := range []string{settings.StatusName, alertsName, dismissedName, evicted.FileName, senderKeysName} {
		files = append(files, filepath.Join(computer.State, name))
	}
	for _, path := range append(files, computer.Hooks, computer.KeyFile) {
		if err := durable.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return durable.SyncNames(filepath.Dir(computer.KeyFile))
}
