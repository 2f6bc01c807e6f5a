package journal

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/durable"
)

// recent has the results that are on the disk, but not yet in the log. A commit syncs the disk twice, and a backlog needs a
// result on the disk after each delivery. Save therefore writes such results to a file of their own, with at most one sync, and the
// next commit moves them to the log. The counts of the log include them, and the ledger answers the same without them.
type recent struct {
	results results
	file    resultsFile
	unsure  bool // the last commit has failed, so the disk may lack what the log shows
}

// result is a newer record of a delivery that waits in the log.
type result struct {
	Number uint64    `json:"number"`
	Saved  time.Time `json:"saved"`
	Record []byte    `json:"record"`
	// Replaces is the SHA-256 of the record in the log. No two records are equal, so a result has no effect once it
	// is committed, or on another journal.
	Replaces []byte `json:"replaces"`
}

func hashOf(record []byte) []byte {
	sum := sha256.Sum256(record)
	return sum[:]
}

func (r result) replaces(record []byte) bool { return string(r.Replaces) == string(hashOf(record)) }

// results has the latest result of each delivery, by its number.
type results map[uint64]result

// latest returns the record that is valid for a key, given the record in the log.
func (all results) latest(key, record []byte) []byte {
	if len(key) != 8 {
		return record
	}
	if r, ok := all[binary.BigEndian.Uint64(key)]; ok && r.replaces(record) {
		return r.Record
	}
	return record
}

// recentResults returns the results for a reader. It must be called before the reader's transaction begins.
func (j *Journal) recentResults() results {
	j.mu.Lock()
	defer j.mu.Unlock()
	return maps.Clone(j.recent.results)
}

// saveRecent saves entries as recent results, and reports whether it has. Otherwise they need a commit, which also reports
// a disk that fails. The last synced results of a backlog get a commit, so that the log of an idle journal is complete.
func (j *Journal) saveRecent(now time.Time, entries []*Entry, sync bool) bool {
	areLast := sync && j.log.waiting <= int64(len(entries))
	if j.recent.unsure || len(entries) == 0 || areLast || j.log.bytes > j.limits.LogBytes {
		return false
	}
	var saved []result
	var inLog []head
	err := j.view(func(tx *bbolt.Tx) error {
		for _, e := range entries {
			key := numberKey(e.Number)
			old := boltfile.TreeOf(tx, logTree).Get(key)
			if !parseHead(old).waits || !isRecorded(boltfile.TreeOf(tx, ledgerTree), e) {
				return nil
			}
			record, err := j.pack(e, key, headOf(e, e.sizeInLog(boltfile.TreeOf(tx, requestTree), key)))
			if err != nil {
				return err
			}
			saved = append(saved, result{e.Number, now, record, hashOf(old)})
			inLog = append(inLog, parseHead(old))
		}
		return nil
	})
	if err != nil || len(saved) < len(entries) || j.recent.file.add(saved, sync) != nil {
		return false
	}
	for i, r := range saved {
		j.addResult(r, inLog[i])
	}
	return true
}

// addRecent adds the results of an earlier process. It ignores those that match no record in the log.
func (j *Journal) addRecent(saved []result) error {
	return j.view(func(tx *bbolt.Tx) error {
		for _, r := range saved {
			key := numberKey(r.Number)
			if old := boltfile.TreeOf(tx, logTree).Get(key); r.replaces(old) {
				j.addResult(r, j.head(key, old))
			}
		}
		return nil
	})
}

// addResult adds a result to j.recent, and counts it in the place of the record in the log, or of an earlier result for that.
func (j *Journal) addResult(r result, inLog head) {
	key, before := numberKey(r.Number), inLog
	if earlier, ok := j.recent.results[r.Number]; ok && bytes.Equal(earlier.Replaces, r.Replaces) {
		before = j.head(key, earlier.Record)
	}
	if j.recent.results == nil {
		j.recent.results = results{}
	}
	j.log.subtract(before)
	j.log.add(j.head(key, r.Record))
	j.recent.results[r.Number] = r
}

// freshTime is how long after its arrival a delivery's entries in the ledger need no renewal. Each costs a scattered write.
const freshTime = time.Minute

// moveRecent writes the recent results into the log, and renews their entries in the ledger.
func (j *Journal) moveRecent(t trees) error {
	for number, r := range j.recent.results {
		key := numberKey(number)
		if !r.replaces(t.log.Get(key)) {
			continue
		}
		if err := t.log.Put(key, r.Record); err != nil {
			return err
		}
		if r.Saved.Sub(parseHead(r.Record).arrived).Abs() < freshTime {
			continue
		}
		e, err := j.unpack(key, r.Record)
		if err != nil {
			continue // it belongs to another pairing key
		}
		if err := j.ledger.record(t.ledger, &e, &e, r.Saved); err != nil {
			return err
		}
	}
	return nil
}

// committed notes the outcome of a transaction that has called moveRecent.
func (r *recent) committed(err error) {
	r.unsure = err != nil
	if err != nil {
		return
	}
	if len(r.results) > 0 && r.file.file == nil { // an earlier run has saved them
		r.file.remove()
	}
	r.results = nil
	r.file.rewind()
}

// commitRecent commits the recent results, if there are any.
func (j *Journal) commitRecent() error {
	if len(j.recent.results) == 0 {
		return nil
	}
	return j.change(func(trees) error { return nil })
}

// recoverRecent commits the results that a crash or a full disk has left. If the disk is full, a later commit does that.
func (j *Journal) recoverRecent() error {
	saved, err := j.recent.file.read()
	if err != nil {
		return err
	}
	if err := j.addRecent(saved); err != nil {
		return err
	}
	switch err := j.commitRecent(); {
	case err == nil:
		j.recent.file.remove()
	case !durable.IsFull(err):
		return err
	}
	return nil
}

// closeRecent commits the recent results and removes their file. The file stays if the commit fails.
func (j *Journal) closeRecent() {
	if wasOpen := j.recent.file.close(); wasOpen && j.commitRecent() == nil {
		j.recent.file.remove()
	}
}

// The file of recent results has a frame for each Save. A frame begins a new block, so that a torn write cannot damage an
// earlier one. After a commit the frames begin at the start again, and older ones may follow them.
//
//	SHA-256 of the JSON
//	length of the JSON, in four bytes
//	a list of results, as JSON
const (
	resultsSuffix   = "-results" // follows the name of the journal
	frameHeadSize   = sha256.Size + 4
	blockSize       = 4096
	maxResultsBytes = 64 * blockSize
)

var errResultsFull = errors.New("the file of results is full")

// resultsFile is the file of recent results. It exists from the first of them until the journal is closed.
type resultsFile struct {
	path  string
	file  *os.File // nil before the first result
	end   int64    // the offset after the frames since the last commit
	frame []byte   // the last one, for its memory
}

// add writes a frame. Once it returns nil, the results survive a kill. With sync, they and all earlier ones survive a power cut.
func (f *resultsFile) add(saved []result, sync bool) error {
	text, err := json.Marshal(saved)
	if err != nil {
		return err
	}
	f.frame = append(f.frame[:0], make([]byte, wholeBlocks(frameHeadSize+len(text)))...)
	frame := f.frame
	copy(frame, hashOf(text))
	binary.BigEndian.PutUint32(frame[sha256.Size:], uint32(len(text)))
	copy(frame[frameHeadSize:], text)
	if f.end+int64(len(frame)) > maxResultsBytes {
		return errResultsFull
	}
	if err := f.create(); err != nil {
		return err
	}
	if _, err := f.file.WriteAt(frame, f.end); err != nil {
		return err
	}
	if sync {
		if err := syncData(f.file); err != nil {
			return err
		}
	}
	f.end += int64(len(frame))
	return nil
}

func wholeBlocks(bytes int) int { return (bytes + blockSize - 1) / blockSize * blockSize }

// create creates the file, unless it is open.
func (f *resultsFile) create() error {
	if f.file != nil {
		return nil
	}
	file, err := durable.OpenFile(f.path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if err := durable.SyncNames(filepath.Dir(f.path)); err != nil {
		return errors.Join(err, file.Close(), durable.Remove(f.path))
	}
	f.file = file
	return nil
}

// rewind lets new frames overwrite those that are committed.
func (f *resultsFile) rewind() { f.end = 0 }

// read returns the results up to the first frame that is not whole, in the order in which they were written.
func (f *resultsFile) read() (all []result, err error) {
	file, err := os.Open(f.path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	rest, err := io.ReadAll(io.LimitReader(file, maxResultsBytes))
	if err != nil {
		return nil, err
	}
	for {
		saved, size := parseFrame(rest)
		if size == 0 {
			return all, nil
		}
		all, rest = append(all, saved...), rest[min(size, len(rest)):]
	}
}

// parseFrame returns the results of the frame at the start of b, and its size. That is 0 if the frame is not whole.
func parseFrame(b []byte) (saved []result, size int) {
	if len(b) < frameHeadSize {
		return nil, 0
	}
	length, text := binary.BigEndian.Uint32(b[sha256.Size:]), b[frameHeadSize:]
	if int64(length) > int64(len(text)) {
		return nil, 0
	}
	text = text[:length]
	if !bytes.Equal(hashOf(text), b[:sha256.Size]) || json.Unmarshal(text, &saved) != nil {
		return nil, 0
	}
	return saved, wholeBlocks(frameHeadSize + len(text))
}

// remove removes the file. Its results must be committed, so a file that stays does no harm.
func (f *resultsFile) remove() { _ = durable.Remove(f.path) }

// close closes the file, and reports whether it was open.
func (f *resultsFile) close() bool {
	if f.file == nil {
		return false
	}
	_ = f.file.Close() // a commit follows
	f.file = nil
	return true
}
