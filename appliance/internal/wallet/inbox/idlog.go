package inbox

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	idLength = 36
	// maxLineBytes is more than the longest line of a log.
	maxLineBytes = 128
	// maxUnindexed is how many bytes a log may have beyond its index. Each search reads them.
	maxUnindexed = 64 << 10
	// lookupBytes is how much of a log can be read in the time of one lookup in its index.
	lookupBytes = 4 << 10

	indexSuffix = ".index"
	headerBytes = 16 // of an indexHeader
	slotBytes   = 4
)

// idLog is the path of a file to which lines are only added. The first word of each line ends with an id. A search costs
// the same for any length, because a long log has an index. That is only a cache, and needs no lock.
type idLog string

// indexHeader begins an index. A hash table with linear probing follows. Each slot has 0 or the end of a line's id.
type indexHeader struct {
	Covered  uint32 // the index has the lines in so many bytes of the log
	Checksum uint32 // of the last covered bytes, which differ in a log that was restored
	Slots    uint32
	Highest  uint32 // the highest number of an entry in the covered lines
}

func (h indexHeader) firstSlot(id []byte) uint32 {
	return crc32.Update(h.Checksum, crc32.IEEETable, id) % h.Slots
}

// add appends lines, of which each begins with a newline, because a full disk may have cut the line before.
func (l idLog) add(lines []byte, isDurable bool) error {
	f, err := owned.OpenFile(string(l), os.O_WRONLY|os.O_APPEND)
	if err != nil {
		return err
	}
	if _, err = f.Write(lines); err == nil && isDurable {
		err = f.Sync()
	}
	if err := cmp.Or(err, f.Close()); err != nil {
		return err
	}
	l.reindex()
	return nil
}

// find returns what follows the id in the line of each of these ids that the log has.
func (l idLog) find(ids ...string) (map[string]string, error) {
	found := map[string]string{}
	if len(ids) == 0 {
		return found, nil
	}
	return found, l.read(func(r logReader) error {
		if int64(len(ids))*lookupBytes > int64(r.Covered) {
			r.Covered = 0
		}
		isWanted := make(map[string]bool, len(ids))
		for _, id := range ids {
			isWanted[id] = true
			if err := r.lookUp(id, found); err != nil {
				return err
			}
		}
		return r.scan(int64(r.Covered), r.size, func(name, rest []byte, _ int64) {
			if id := name[len(name)-idLength:]; isWanted[string(id)] {
				found[string(id)] = string(rest)
			}
		})
	})
}

// highest returns the highest number of an entry in the log, or 0.
func (l idLog) highest() (number int, err error) {
	err = l.read(func(r logReader) error {
		number = int(r.Highest)
		return r.scan(int64(r.Covered), r.size, func(name, _ []byte, _ int64) { number = max(number, numberIn(name)) })
	})
	return number, err
}

// numberIn returns the number in the name of an entry of seen/, or 0 for any other name.
func numberIn(name []byte) int {
	if len(name) > idLength {
		if e, ok := parseSeen(string(name)); ok {
			return e.Number
		}
	}
	return 0
}

// reindex makes the index anew if it lacks many lines. After a failure, searches are only slower.
func (l idLog) reindex() {
	var index []byte
	err := l.read(func(r logReader) (err error) {
		if r.size-int64(r.Covered) > maxUnindexed {
			index, err = r.newIndex()
		}
		return err
	})
	if err == nil && index != nil {
		removeAbandoned(filepath.Dir(string(l)), time.Now())
		owned.ReplaceFile(string(l)+indexSuffix, index)
	}
}

// logReader is an open log. Its header is zero unless it has a valid index.
type logReader struct {
	indexHeader
	lines, index *os.File
	size         int64 // of lines
}

// read calls use, unless the log is missing.
func (l idLog) read(use func(logReader) error) error {
	const flags = os.O_RDONLY | syscall.O_NONBLOCK // the flag saves package os four system calls
	lines, err := durable.OpenFile(string(l), flags, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer lines.Close()
	stat, err := lines.Stat()
	if err != nil {
		return err
	}
	r := logReader{lines: lines, size: stat.Size()}
	if r.index, err = durable.OpenFile(string(l)+indexSuffix, flags, 0); err == nil {
		defer r.index.Close()
		r.indexHeader = r.validHeader()
	}
	return use(r)
}

func (r logReader) validHeader() (h indexHeader) {
	stat, err := r.index.Stat()
	if err != nil || binary.Read(r.index, binary.BigEndian, &h) != nil {
		return indexHeader{}
	}
	isWhole := h.Slots > 0 && stat.Size() == headerBytes+int64(h.Slots)*slotBytes
	if !isWhole || int64(h.Covered) > r.size || h.Checksum != r.checksumBefore(h.Covered) {
		return indexHeader{}
	}
	return h
}

func (r logReader) checksumBefore(end uint32) uint32 {
	last := make([]byte, min(end, maxLineBytes))
	n, _ := r.lines.ReadAt(last, int64(end)-int64(len(last))) // fewer bytes have another checksum
	return crc32.ChecksumIEEE(last[:n])
}

// lookUp adds an id to found if a covered line has it.
func (r logReader) lookUp(id string, found map[string]string) error {
	if r.Covered == 0 {
		return nil
	}
	buffer, first := make([]byte, maxLineBytes), r.firstSlot([]byte(id))
	for i := range r.Slots {
		if _, err := r.index.ReadAt(buffer[:slotBytes], headerBytes+int64((first+i)%r.Slots)*slotBytes); err != nil {
			return err
		}
		end := int64(binary.BigEndian.Uint32(buffer))
		if end < idLength {
			break
		}
		n, err := r.lines.ReadAt(buffer, end-idLength)
		if err != nil && err != io.EOF {
			return err
		}
		line, _, _ := bytes.Cut(buffer[:n], []byte("\n"))
		if rest, ok := bytes.CutPrefix(line, []byte(id)); ok {
			found[id] = string(bytes.TrimSpace(rest))
			break
		}
	}
	return nil
}

// scan calls use for each line between two offsets if its first word can end with an id. end is the offset after that word.
func (r logReader) scan(from, to int64, use func(name, rest []byte, end int64)) error {
	lines := bufio.NewReaderSize(io.NewSectionReader(r.lines, from, to-from), 16<<10)
	for {
		line, err := lines.ReadSlice('\n')
		if name, rest, _ := bytes.Cut(bytes.TrimRight(line, "\r\n"), []byte(" ")); len(name) >= idLength {
			use(name, rest, from+int64(len(name)))
		}
		from += int64(len(line))
		if err == io.EOF {
			return nil
		}
		if err != nil && err != bufio.ErrBufferFull { // a crash may leave a long run of zeros
			return err
		}
	}
}

// newIndex returns an index for all lines but the last, which another process may still be writing.
func (r logReader) newIndex() ([]byte, error) {
	var h indexHeader
	err := r.scan(0, min(r.size, math.MaxUint32), func(name, _ []byte, end int64) {
		h.Covered, h.Slots, h.Highest = uint32(end)-uint32(len(name)), h.Slots+2, max(h.Highest, uint32(numberIn(name)))
	})
	if err != nil || h.Covered == 0 {
		return nil, err
	}
	h.Checksum = r.checksumBefore(h.Covered)
	index := make([]byte, headerBytes+int(h.Slots)*slotBytes)
	binary.Encode(index, binary.BigEndian, h) // it fits
	slots := index[headerBytes:]
	return index, r.scan(0, int64(h.Covered), func(name, _ []byte, end int64) {
		i := int(h.firstSlot(name[len(name)-idLength:]))
		for binary.BigEndian.Uint32(slots[i*slotBytes:]) != 0 {
			i = (i + 1) % int(h.Slots)
		}
		binary.BigEndian.PutUint32(slots[i*slotBytes:], uint32(end))
	})
}
