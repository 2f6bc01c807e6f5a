// Package deliverylog reaches the log of deliveries, whether pull runs or not, and puts its entries into words.
//
// It hands nothing to a program.
package deliverylog

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookhash"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// Flags are the flags of commands that use the log of deliveries.
type Flags struct {
	settings.Settings
	Key   string `placeholder:"FILE" env:"HOLDMAIL_PULL_KEY" help:"Key file from holdmail pair; the default is ${folder}relay.json."`
	State string `placeholder:"FOLDER" env:"HOLDMAIL_PULL_STATE" help:"Folder in which pull keeps the log of deliveries, if it is not the usual one."`
}

// BeforeReset makes root use the log of the service that the machine runs for another user.
func (f *Flags) BeforeReset() error { return f.BecomePullUser() }

// Log is the log of a pull that runs, or the journal of one that does not.
type Log interface {
	List(ctx context.Context, s history.Selection) iter.Seq2[journal.Entry, error]
	Request(ctx context.Context, id string) (history.Request, error)
	Again(ctx context.Context, s history.Selection, to string) (numbers []uint64, err error)
	Drop(ctx context.Context, ids []string) (numbers []uint64, err error)
}

// ErrNoLog means that the state folder has no journal.
var ErrNoLog = errors.New("there is no log yet, since holdmail pull has not run here")

// startTimeout is how long a pull that starts may have the journal open before it listens on its socket.
const startTimeout = 10 * time.Second

// Use calls do with the log of this computer. It calls do again if pull starts or stops meanwhile. It returns an
// error, and does not call do, if pull is stuck.
func (f Flags) Use(ctx context.Context, do func(Log) error) error {
	state, err := f.StateFolder(f.State)
	if err != nil {
		return err
	}
	for began := time.Now(); ; {
		running := history.Client{Socket: filepath.Join(state, settings.SocketName)}
		if err := CheckAnswers(ctx, running); err != nil {
			return err
		}
		err := do(running)
		if !errors.Is(err, localserver.ErrNotRunning) {
			return err
		}
		err = f.useFile(filepath.Join(state, settings.JournalName), do)
		if !errors.Is(err, journal.ErrInUse) || time.Since(began) > startTimeout || ctx.Err() != nil {
			return err
		}
	}
}

// useFile calls do with the journal, while pull does not run.
func (f Flags) useFile(path string, do func(Log) error) error {
	if !paths.Exists(path) {
		return fmt.Errorf("%w: %s is missing", ErrNoLog, path)
	}
	key, err := f.OpenKey()
	if err != nil {
		return err
	}
	// Only pull removes deliveries to make room.
	j, err := journal.Open(path, key, journal.Limits{LedgerBytes: math.MaxInt64, LogBytes: math.MaxInt64, LogAge: math.MaxInt64})
	if err != nil {
		return err
	}
	err = do(&history.Log{Journal: j, Change: history.ChangeClosed(j), Hooks: f.readHooks})
	return errors.Join(err, j.Close())
}

// readHooks reads the hooks file that the settings name.
func (f Flags) readHooks() ([]pull.Hook, error) {
	path, err := f.HooksFile(f.Setting("HOLDMAIL_PULL_HOOKS"))
	if err != nil {
		return nil, err
	}
	return hookfile.Read(path)
}

// AnswerTimeout is how long pull may take to begin an answer before it counts as stuck. It is a variable for tests.
var AnswerTimeout = 20 * time.Second

// CheckAnswers returns an error with the remedy if pull is stuck. A pull that does not run is no error.
func CheckAnswers(ctx context.Context, running history.Client) error {
	if !IsSilent(ctx, running, AnswerTimeout) {
		return nil
	}
	return errStuck(AnswerTimeout)
}

func errStuck(waited time.Duration) error {
	return fmt.Errorf("holdmail pull is stuck: it has not answered for %v; if you have paused it with Ctrl-Z, continue it, and otherwise run %s", waited, service.RestartCommand())
}

// IsSilent reports whether a log begins no answer in time. The socket of a pull that is stuck still accepts connections.
func IsSilent(ctx context.Context, log Log, timeout time.Duration) bool {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, err := range log.List(limited, history.Selection{Newest: 1}) {
		return err != nil && limited.Err() != nil && ctx.Err() == nil
	}
	return false
}

// OpenKey reads the key of this computer.
func (f Flags) OpenKey() (seal.Key, error) {
	file, err := f.KeyFile(f.Key)
	if err != nil {
		return seal.Key{}, err
	}
	return home.OpenKey(file)
}

// Each calls do with each delivery, until the first error.
func Each(all iter.Seq2[journal.Entry, error], do func(journal.Entry) error) error {
	for e, err := range all {
		if err != nil {
			return err
		}
		if err := do(e); err != nil {
			return err
		}
	}
	return nil
}

// maxListed is how many deliveries one question may name.
const maxListed = 1000

// Entries returns the deliveries with these numbers.
func (f Flags) Entries(ctx context.Context, numbers []uint64) (found []journal.Entry, err error) {
	err = f.Use(ctx, func(log Log) error {
		found = nil // the journal is asked if pull stops meanwhile
		for some := range slices.Chunk(numbers, maxListed) {
			ids := make([]string, len(some))
			for i, n := range some {
				ids[i] = strconv.FormatUint(n, 10)
			}
			for e, err := range log.List(ctx, history.Selection{IDs: ids}) {
				if err != nil {
					return err
				}
				found = append(found, e)
			}
		}
		return nil
	})
	return found, err
}

// IsOf reports whether a delivery was sent to a hook. The name does not show that, because another hook may have had it.
func IsOf(e journal.Entry, h pull.Hook) bool { return e.HookHash == hookhash.Text(h.ID) }
