package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/redo"
)

const (
	redoSuffix = "-redo" // follows the name of the journal
	redoBytes  = 512 << 10
	// maxRedoRecordBytes is the size above which a change is a commit, because a logged request is written twice.
	maxRedoRecordBytes = 64 << 10
)

// errRedoLost is what Open returns once, after it has committed the rest of such a log.
var errRedoLost = errors.New("its redo log was damaged or missing after a crash, so some of the last deliveries may be lost " +
	"or run twice; the rest is kept: try again, and compare holdmail hook log with what the senders have sent")

// redoLog is the file beside the journal that has the changes since the last commit.
type redoLog struct {
	path   string
	file   *os.File // nil while the log takes no records
	writer *redo.Writer
}

// redoSecret keys the checksums. They must not depend on the pairing key, which may be another one after a crash.
const redoSecret = "journal"

// create begins a log, unless there is one, or its file is still needed. A commit must name the log before it gets a record.
func (r *redoLog) create() (err error) {
	if r.file != nil {
		return nil
	}
	file, err := durable.OpenFile(r.path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			r.close()
			_ = durable.Remove(r.path) // a full disk needs the space for the commit
		}
	}()
	boltfile.WriteInPlace(file)
	writer, content := redo.New([]byte(redoSecret), redoBytes)
	r.file, r.writer = file, writer
	journal, err := os.Stat(strings.TrimSuffix(r.path, redoSuffix))
	if err != nil {
		return err
	}
	if err := durable.GiveAway(file, journal); err != nil { // its owner must be able to read what a crash of root's pull leaves
		return err
	}
	for block := range slices.Chunk(content, redo.BlockBytes) { // redo.Writer.Append says why
		if _, err := file.Write(block); err != nil {
			return err
		}
	}
	if err := file.Sync(); err != nil {
		return err
	}
	return durable.SyncNames(filepath.Dir(r.path))
}

// errNeedsCommit means that the redo log is closed or full.
var errNeedsCommit = errors.New("the redo log cannot take the record")

// add writes a record, which may be empty. Once it returns nil, the record survives a kill.
func (r *redoLog) add(commit int, record []byte) error {
	switch {
	case r.file == nil || !r.writer.HasRoom(uint64(commit), record):
		return errNeedsCommit
	case len(record) == 0:
		return nil
	}
	return r.closeOnError(r.writer.Append(r.file, uint64(commit), record))
}

// sync makes the added records survive a power cut.
func (r *redoLog) sync() error { return r.closeOnError(syncData(r.file)) }

func (r *redoLog) closeOnError(err error) error {
	if err != nil {
		r.close()
	}
	return err
}

// close ends the log. Its file must stay until the next commit, which has its changes.
func (r *redoLog) close() {
	if r.file != nil {
		_ = r.file.Close()
		r.file = nil
	}
}

// nameIn writes into the head of a commit which log follows it.
func (r *redoLog) nameIn(head boltfile.Tree, commit int) error {
	if r.file == nil {
		return errors.Join(head.Put(schemaKey, []byte{closedVersion}), head.Delete(redoKey))
	}
	name := binary.BigEndian.AppendUint64(r.writer.ID[:], uint64(commit))
	return errors.Join(head.Put(schemaKey, []byte{schemaVersion}), head.Put(redoKey, name))
}

// read adds the changes in the log that head names, if any, to c. lost means that a record is damaged, or that the log
// follows a commit that the file lacks.
func (r *redoLog) read(head boltfile.Tree, c changes) (lost bool, err error) {
	name := head.Get(redoKey)
	if len(name) != len(redo.ID{})+8 {
		return name != nil, nil
	}
	content, err := os.ReadFile(r.path) // an error of the disk may pass, so it must not count as damage
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return false, err
	}
	place, commit := redo.Place{ID: redo.ID(name), Bytes: redoBytes}, binary.BigEndian.Uint64(name[len(redo.ID{}):])
	found := redo.ReadUnsynced(bytes.NewReader(content), place, []byte(redoSecret), commit)
	for _, record := range found.Records {
		c.add(record)
	}
	return found.Lost || found.Commit != commit, nil
}
