package inbox

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	maxBatchFiles = 64
	maxBatchBytes = 8 << 20

	// unfinishedMark is in the name of a file that is not known to be on the disk.
	unfinishedMark = ".new-"
	// abandonedAfter is longer than any fetch keeps a file in a batch.
	abandonedAfter = time.Hour
)

// batch has files that are written, and get their names once they are on the disk. They are synced at the same time, so
// that the file system can commit them together. One syncfs would also wait for the data of all other programs, and
// does not reach a FUSE disk.
type batch struct {
	files []unfinished
	bytes int
}

// unfinished is an open file with a temporary name.
type unfinished struct {
	file    *os.File
	path    string // its final name
	arrived time.Time
}

// add writes a file, which commit moves to path. After an error the batch is as before.
func (b *batch) add(path, content string, arrived time.Time) error {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+unfinishedMark)
	if err != nil {
		return err
	}
	if _, err := f.WriteString(content); err != nil {
		f.Close()
		os.Remove(f.Name())
		return err
	}
	b.files, b.bytes = append(b.files, unfinished{f, path, arrived}), b.bytes+len(content)
	return nil
}

func (b *batch) isFull() bool { return len(b.files) >= maxBatchFiles || b.bytes >= maxBatchBytes }

// commit syncs the files, names them in their order, and empties the batch. From the first error on, it removes them
// instead. It does not sync the folder.
func (b *batch) commit() (err error) {
	errs := make([]error, len(b.files))
	var syncing sync.WaitGroup
	for i, u := range b.files {
		syncing.Go(func() { errs[i] = u.finish() })
	}
	syncing.Wait()
	for i, u := range b.files {
		err = cmp.Or(err, errs[i])
		if err == nil {
			err = os.Rename(u.file.Name(), u.path)
		}
		if err != nil {
			os.Remove(u.file.Name())
		}
	}
	*b = batch{}
	return err
}

// finish syncs and closes the file.
func (u unfinished) finish() error {
	os.Chtimes(u.file.Name(), u.arrived, u.arrived) // if that fails, the file has the time at which it was saved
	err := u.file.Sync()
	return cmp.Or(err, u.file.Close())
}

// removeAbandoned removes the unfinished files that crashes have left in a folder. Their messages were not acknowledged.
func removeAbandoned(folder string, now time.Time) {
	files, _ := os.ReadDir(folder) // what stays only takes up space
	for _, f := range files {
		if !strings.HasPrefix(f.Name(), ".") || !strings.Contains(f.Name(), unfinishedMark) {
			continue
		}
		stat, err := f.Info()
		if err == nil && now.Sub(time.Unix(stat.Sys().(*syscall.Stat_t).Ctim.Unix())) > abandonedAfter {
			os.Remove(filepath.Join(folder, f.Name()))
		}
	}
}
