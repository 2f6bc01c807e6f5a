package inbox

import (
	"cmp"
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	maxBatchFiles = 64
	maxBatchBytes = 1 << 20

	// unfinishedMark is in the name of a file that is not known to be on the disk.
	unfinishedMark = ".new-"
	// abandonedAfter is longer than it takes to write a batch.
	abandonedAfter = time.Hour
)

// batch has the envelopes that wait in memory to be written together.
type batch []pending

// pending is an envelope of a batch.
type pending struct {
	folder   string
	id       string // of its entry
	relayID  string
	envelope string
	arrived  time.Time
}

func (b batch) isFull() bool {
	bytes := 0
	for _, p := range b {
		bytes += len(p.envelope)
	}
	return len(b) >= maxBatchFiles || bytes >= maxBatchBytes
}

// write gives each envelope a file in its folder. The files get their names in their order, once all are on the disk. It
// returns those that have got no file, which follow an error. It syncs no folder.
func (b batch) write() (rest batch, err error) {
	var files []*os.File
	for _, p := range b {
		var f *os.File
		if f, err = p.create(); err != nil {
			break
		}
		files = append(files, f)
	}
	failed := syncAndClose(files)
	written := 0
	for i, f := range files {
		if failed == nil {
			failed = b[i].rename(f.Name())
		}
		if failed != nil {
			durable.Remove(f.Name())
			continue
		}
		written++
	}
	return b[written:], cmp.Or(err, failed)
}

// create writes the envelope to a file with a temporary name, and leaves it open.
func (p pending) create() (*os.File, error) {
	// O_NONBLOCK changes nothing for a regular file, and saves package os four system calls.
	f, err := owned.OpenFile(filepath.Join(p.folder, "."+p.id+unfinishedMark+rand.Text()), os.O_WRONLY|os.O_EXCL|syscall.O_NONBLOCK)
	if err != nil {
		return nil, err
	}
	if _, err := f.WriteString(p.envelope); err != nil {
		f.Close()
		durable.Remove(f.Name())
		return nil, err
	}
	if !closeSetsTime {
		os.Chtimes(f.Name(), p.arrived, p.arrived) // if that fails, the file has the time at which it was saved
	}
	return f, nil
}

// rename gives the closed file of the envelope its name.
func (p pending) rename(unfinished string) error {
	if closeSetsTime {
		os.Chtimes(unfinished, p.arrived, p.arrived) // as in create
	}
	return durable.Rename(unfinished, filepath.Join(p.folder, p.id))
}

// syncAndClose syncs all files at the same time, so that the file system can commit them together. One syncfs would
// also wait for the data of all other programs, and does not reach a FUSE disk.
func syncAndClose(files []*os.File) error {
	errs := make([]error, len(files))
	var syncing sync.WaitGroup
	for i, f := range files {
		syncing.Go(func() { errs[i] = cmp.Or(f.Sync(), f.Close()) })
	}
	syncing.Wait()
	return cmp.Or(errs...)
}

// removeAbandoned removes the unfinished files that crashes have left in a folder. Their messages were not acknowledged.
func removeAbandoned(folder string, now time.Time) {
	files, _ := os.ReadDir(folder) // what stays only takes up space
	for _, f := range files {
		if !strings.HasPrefix(f.Name(), ".") || !strings.Contains(f.Name(), unfinishedMark) {
			continue
		}
		stat, err := f.Info()
		if err == nil && now.Sub(lastUsed(stat)) > abandonedAfter {
			os.Remove(filepath.Join(folder, f.Name()))
		}
	}
}
