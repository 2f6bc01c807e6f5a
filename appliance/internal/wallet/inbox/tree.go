package inbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/wallet/folder"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	// parallelSyncs is how many files are synced at the same time, so that the file system can commit them together.
	parallelSyncs = 32
	// manyEntries is the count above which one sync of the whole disk is preferred, which also waits for other programs' data.
	manyEntries = 256
	copyBytes   = 32 << 10
)

// tree is a new folder into which a ZIP is unpacked.
type tree struct {
	root     owned.Tree
	top      *os.File
	syncDisk func() error // nil if each file and folder gets its own sync
}

// openTree opens an empty folder for a number of entries. The caller must close it.
func openTree(path string, entries int) (*tree, error) {
	root, err := owned.OpenTree(path)
	if err != nil {
		return nil, err
	}
	top, err := root.Open(".")
	if err != nil {
		root.Close()
		return nil, err
	}
	t := &tree{root: root, top: top}
	if entries > manyEntries {
		t.syncDisk = wholeDiskSync(top)
	}
	return t, nil
}

func (t *tree) close() {
	t.top.Close()
	t.root.Close()
}

// write creates each entry as a new one, so that it fails if the disk takes two names for the same.
func (t *tree) write(entries []folder.Entry) error {
	for _, e := range entries {
		if !e.IsFolder {
			continue
		}
		if err := t.root.MkdirNew(filepath.FromSlash(e.Path)); err != nil {
			return entryError(e, err)
		}
	}
	return t.each(entries, func(e folder.Entry, buffer []byte) error {
		if e.IsFolder {
			return nil
		}
		return t.writeFile(e, buffer)
	})
}

func (t *tree) writeFile(e folder.Entry, buffer []byte) error {
	r, err := e.Open()
	if err != nil {
		return err
	}
	defer r.Close()
	mode := fs.FileMode(0o600)
	if e.IsExecutable {
		mode = 0o700
	}
	f, err := t.root.CreateNew(filepath.FromSlash(e.Path), mode)
	if err != nil {
		return err
	}
	err = writeDownload(f, writerTo(func(w io.Writer) (int64, error) { return copyWith(buffer, w, r) }), e.Modified)
	if err == nil && t.syncDisk == nil {
		err = syncOneOfMany(f)
	}
	return cmp.Or(err, f.Close())
}

// copyWith is io.CopyBuffer without the shortcuts of os.File, which allocate a buffer for each file.
func copyWith(buffer []byte, w io.Writer, r io.Reader) (int64, error) {
	return io.CopyBuffer(struct{ io.Writer }{w}, struct{ io.Reader }{r}, buffer)
}

// finish gives the written folders their times. Once it returns nil, all entries are on the disk.
func (t *tree) finish(entries []folder.Entry) error {
	err := t.each(entries, func(e folder.Entry, _ []byte) error {
		if !e.IsFolder {
			return nil
		}
		return t.finishFolder(filepath.FromSlash(e.Path), e.Modified)
	})
	if err != nil || t.syncDisk == nil {
		return err
	}
	return t.syncDisk()
}

func (t *tree) finishFolder(name string, modified time.Time) error {
	if isPast(modified) {
		_ = t.root.Chtimes(name, time.Now(), modified) // as in writeDownload
	}
	if t.syncDisk != nil {
		return nil
	}
	f, err := t.root.Open(name)
	if err != nil {
		return err
	}
	return cmp.Or(durable.SyncFolder(f), f.Close())
}

// each calls do for the entries until one call fails. The calls are concurrent if they sync.
func (t *tree) each(entries []folder.Entry, do func(e folder.Entry, buffer []byte) error) error {
	workers := min(parallelSyncs, len(entries))
	if t.syncDisk != nil {
		workers = 1
	}
	var taken atomic.Int64
	g, ctx := errgroup.WithContext(context.Background())
	for range workers {
		g.Go(func() error {
			buffer := make([]byte, copyBytes)
			for i := int(taken.Add(1)) - 1; i < len(entries) && ctx.Err() == nil; i = int(taken.Add(1)) - 1 {
				if err := do(entries[i], buffer); err != nil {
					return entryError(entries[i], err)
				}
			}
			return nil
		})
	}
	return g.Wait()
}

// entryError names an entry in place of its hidden path.
func entryError(e folder.Entry, err error) error {
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("this disk takes %q for another name in the folder", e.Path)
	}
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		err = failed.Err
	}
	return fmt.Errorf("unpacking %.80q: %w", e.Path, err)
}
