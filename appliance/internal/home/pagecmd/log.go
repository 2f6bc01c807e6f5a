package pagecmd

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

const (
	// timeStep is the coarsest step in which file systems record the time of a change.
	timeStep = 2 * time.Second
	// maxRemembered is how many lists of an unchanged journal are remembered.
	maxRemembered = 16
)

// logReader reads the log of a pull that runs, or else the journal. It writes nothing, and does not keep a pull from
// starting. It is safe for concurrent use.
type logReader struct {
	folder    string // of the state
	key       seal.Key
	hooksFile string

	answerTimeout time.Duration // is how long pull may take to begin an answer

	mu         sync.Mutex  // guards the rest
	file       fs.FileInfo // of the journal, when the remembered lists were read
	remembered map[query][]journal.Entry
}

// query asks for the newest deliveries.
type query struct {
	hook   string // is a name, or "" for all
	failed bool
	before uint64 // is above their numbers, or 0
	limit  int
}

func (l *logReader) socket() string  { return filepath.Join(l.folder, settings.SocketName) }
func (l *logReader) journal() string { return filepath.Join(l.folder, settings.JournalName) }

// errStuck means that pull has the log open and does not answer.
var errStuck = errors.New("holdmail pull does not answer")

// list returns the deliveries of a query, the newest first, or errStuck. The caller must not change them.
func (l *logReader) list(ctx context.Context, q query) ([]journal.Entry, error) {
	if deliverylog.IsSilent(ctx, history.Client{Socket: l.socket()}, l.answerTimeout) {
		return nil, errStuck
	}
	return ask(l, func(pull deliverylog.Log) ([]journal.Entry, error) { return newest(ctx, pull, q) },
		func() ([]journal.Entry, error) { return l.listFile(ctx, q) })
}

// request returns the delivery with a number, and its request.
func (l *logReader) request(ctx context.Context, number uint64) (history.Request, error) {
	return askLog(l, func(log deliverylog.Log) (history.Request, error) {
		return log.Request(ctx, strconv.FormatUint(number, 10))
	})
}

// lacks reports whether the log can be read, and has no delivery with a number.
func (l *logReader) lacks(ctx context.Context, number uint64) bool {
	found, err := l.list(ctx, query{before: number + 1, limit: 1})
	return err == nil && versionIn(found, number) == ""
}

// askLog is like ask for a function that reads either log.
func askLog[T any](l *logReader, read func(deliverylog.Log) (T, error)) (T, error) {
	return ask(l, read, func() (none T, _ error) {
		log, err := l.openFile()
		if err != nil {
			return none, err
		}
		return read(log)
	})
}

// ask calls fromPull, or fromFile if pull does not run. It tries twice, since pull may start or stop meanwhile.
func ask[T any](l *logReader, fromPull func(deliverylog.Log) (T, error), fromFile func() (T, error)) (answer T, err error) {
	for range 2 {
		answer, err = fromPull(history.Client{Socket: l.socket()})
		if errors.Is(err, localserver.ErrNotRunning) {
			answer, err = fromFile()
		}
		if err == nil {
			break
		}
	}
	return answer, err
}

func (l *logReader) openFile() (deliverylog.Log, error) {
	j, err := journal.OpenReadOnly(l.journal(), l.key)
	return &history.Log{Journal: j, Hooks: func() ([]pull.Hook, error) { return hookfile.Read(l.hooksFile) }}, err
}

// listFile opens the journal only if it has changed since the last such query.
func (l *logReader) listFile(ctx context.Context, q query) ([]journal.Entry, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	file, err := os.Stat(l.journal())
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && file.Size() == 0: // pull has not run yet
		return nil, nil
	case err != nil:
		return nil, err
	case !isUnchanged(l.file, file) || len(l.remembered) == maxRemembered:
		l.file, l.remembered = file, map[query][]journal.Entry{}
	}
	if found, ok := l.remembered[q]; ok {
		return found, nil
	}
	isSettled := time.Since(file.ModTime()).Abs() > timeStep // so the next change gets another time
	log, err := l.openFile()
	if err != nil {
		return nil, err
	}
	found, err := newest(ctx, log, q)
	if err == nil && isSettled {
		l.remembered[q] = found
	}
	return found, err
}

// isUnchanged needs no look at the redo log: whoever writes that has changed the journal by opening it.
func isUnchanged(before, now fs.FileInfo) bool {
	return before != nil && before.ModTime().Equal(now.ModTime()) && before.Size() == now.Size()
}

// newest answers a query.
func newest(ctx context.Context, log deliverylog.Log, q query) (found []journal.Entry, err error) {
	for e, err := range log.List(ctx, history.Selection{Hook: q.hook, Failed: q.failed, Before: q.before, Newest: q.limit}) {
		if err != nil {
			return nil, err
		}
		found = append(found, e)
	}
	return found, nil
}
