package redo

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
)

const (
	testOffset = 2 * BlockBytes
	testBytes  = 12 * BlockBytes
	perBlock   = blockSectors * partBytes
)

func secret() []byte { return []byte("secret") }

// file is a file in memory.
type file []byte

func (f file) ReadAt(b []byte, at int64) (int, error) { return bytes.NewReader(f).ReadAt(b, at) }

func (f file) WriteAt(b []byte, at int64) (int, error) { return copy(f[at:], b), nil }

func (f file) sector(i int) []byte { return f[testOffset+i*sectorBytes:][:sectorBytes] }

// badSector is a file of which one sector of the log cannot be read.
type badSector struct {
	file
	index int
}

func (f badSector) ReadAt(b []byte, at int64) (int, error) {
	bad := int64(testOffset + f.index*sectorBytes)
	if at < bad+sectorBytes && at+int64(len(b)) > bad {
		return 0, errors.New("a bad sector")
	}
	return f.file.ReadAt(b, at)
}

func newLog() (*Writer, file) {
	w, empty := New(secret(), testBytes)
	w.Offset = testOffset
	return w, slices.Concat(make([]byte, testOffset), empty, make([]byte, BlockBytes))
}

// add appends records of these lengths.
func add(t testing.TB, w *Writer, f file, commit uint64, lengths ...int) (records [][]byte) {
	t.Helper()
	for i, n := range lengths {
		record := make([]byte, n)
		rand.NewChaCha8([32]byte{byte(commit), byte(i)}).Read(record)
		if !w.HasRoom(commit, record) {
			t.Fatalf("no room for record %d, of %d bytes", i, n)
		}
		if err := w.Append(f, commit, record); err != nil {
			t.Fatal(err)
		}
		records = append(records, record)
	}
	return records
}

func (c Contents) has(records [][]byte) bool {
	return slices.EqualFunc(c.Records, records, bytes.Equal)
}

func TestReadReturnsTheRecordsOfTheLastCommit(t *testing.T) {
	w, f := newLog()
	for commit, lengths := range [][]int{1: {1, partBytes, partBytes + 1, perBlock, perBlock + 1}, 2: {12 * perBlock}, 3: {7}, 4: nil} {
		want := add(t, w, f, uint64(commit), lengths...)
		if got := Read(f, w.Place, secret(), uint64(commit)); !got.has(want) || got.Lost || got.Commit != uint64(commit) {
			t.Errorf("commit %d: got %d records after commit %d, lost %v; want %d", commit, len(got.Records), got.Commit, got.Lost, len(want))
		}
	}
	if got := Read(f, w.Place, secret(), 1); got.Commit != 3 || len(got.Records) != 1 {
		t.Errorf("after an earlier commit: got %d records after commit %d, want 1 after 3", len(got.Records), got.Commit)
	}
}

func TestAFullLogHasRoomAfterACommit(t *testing.T) {
	w, f := newLog()
	add(t, w, f, 1, 11*perBlock)
	got := []bool{
		w.HasRoom(1, make([]byte, perBlock)), w.HasRoom(1, make([]byte, perBlock+1)),
		w.HasRoom(2, make([]byte, 12*perBlock)), w.HasRoom(2, make([]byte, 12*perBlock+1)),
	}
	if want := []bool{true, false, true, false}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

type writerAtFunc func([]byte, int64) (int, error)

func (f writerAtFunc) WriteAt(b []byte, at int64) (int, error) { return f(b, at) }

func TestARecordIsWrittenInBlocksOfItsOwnUntilOneFails(t *testing.T) {
	w, f := newLog()
	add(t, w, f, 1, 1)
	var got []int64
	err := w.Append(writerAtFunc(func(b []byte, at int64) (int, error) {
		if got = append(got, at-testOffset, int64(len(b))); len(got) == 4 {
			return 0, io.ErrShortWrite
		}
		return len(b), nil
	}), 1, make([]byte, 3*perBlock))
	if want := []int64{BlockBytes, BlockBytes, 2 * BlockBytes, BlockBytes}; !slices.Equal(got, want) || err != io.ErrShortWrite {
		t.Errorf("got the offsets and lengths %v and %v, want %v and the error", got, err, want)
	}
}

func TestATornRecordIsNoLoss(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for round := range 300 {
		w, before := newLog()
		add(t, w, before, 1, []int{1 + random.IntN(5000), 9000, 100}[:random.IntN(4)]...)
		answered := add(t, w, before, 2, []int{1 + random.IntN(5000), 100}[:random.IntN(3)]...)
		after := slices.Clone(before)
		all := append(slices.Clone(answered), add(t, w, after, 2, 1+random.IntN(9000))...)
		kept := random.Float64()
		for i := range testBytes / sectorBytes {
			if random.Float64() > kept {
				copy(after.sector(i), before.sector(i))
			}
		}
		got := Read(after, w.Place, secret(), 2)
		if isEither := got.has(answered) || got.has(all); !isEither || got.Lost {
			t.Fatalf("round %d: got %d records, lost %v; want %d or one more, and no loss", round, len(got.Records), got.Lost, len(answered))
		}
	}
}

func TestUnsyncedRecordsEndAtTheFirstGapWithoutALoss(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for round := range 300 {
		w, before := newLog()
		add(t, w, before, 1, []int{1 + random.IntN(5000), 9000, 100}[:random.IntN(4)]...)
		all := add(t, w, before, 2, []int{1 + random.IntN(5000), 100}[:random.IntN(3)]...)
		want, after, kept := len(all), slices.Clone(before), random.Float64()
		for isWhole := true; len(all) < 5; {
			first, length := 0, 1+random.IntN(5000)
			if len(all) > 0 {
				first = w.end
			}
			all = append(all, add(t, w, after, 2, length)...)
			for i := first; i < w.end && random.Float64() > kept; i++ {
				copy(after.sector(i), before.sector(i))
				isWhole = false
			}
			if isWhole {
				want++
			}
		}
		if got := ReadUnsynced(after, w.Place, secret(), 2); !got.has(all[:want]) || got.Lost {
			t.Fatalf("round %d: got %d records, lost %v; want the first %d, and no loss", round, len(got.Records), got.Lost, want)
		}
	}
}

func TestDamageCostsOneRecordAtMostAndIsReported(t *testing.T) {
	w, whole := newLog()
	add(t, w, whole, 1, 3*perBlock, 5*perBlock)
	records := add(t, w, whole, 2, 100, perBlock+600, perBlock, perBlock+1)
	recordIn := []int{0, 1, 1, 2, 3, 3} // by block
	for name, damage := range map[string]func(f file, i int) io.ReaderAt{
		"zeros": func(f file, i int) io.ReaderAt { clear(f.sector(i)); return f },
		"a block of zeros": func(f file, i int) io.ReaderAt {
			clear(f[testOffset+i/blockSectors*BlockBytes:][:BlockBytes])
			return f
		},
		"a bit":           func(f file, i int) io.ReaderAt { f.sector(i)[i*37%sectorBytes] ^= 1; return f },
		"a bit of a head": func(f file, i int) io.ReaderAt { f.sector(i)[i%headBytes] ^= 1; return f },
		"its neighbour":   func(f file, i int) io.ReaderAt { copy(f.sector(i), f.sector(i^1)); return f },
		"a read error":    func(f file, i int) io.ReaderAt { return badSector{f, i} },
	} {
		for i := range testBytes / sectorBytes {
			got, block := Read(damage(slices.Clone(whole), i), w.Place, secret(), 2), i/blockSectors
			isAll := got.has(records) && (!got.Lost || block == len(recordIn)) // that block may have had a record
			isReported := block < len(recordIn) && got.Lost && got.has(slices.Delete(slices.Clone(records), recordIn[block], recordIn[block]+1))
			if !isAll && !isReported {
				t.Errorf("%s in sector %d: got %d of %d records, lost %v", name, i, len(got.Records), len(records), got.Lost)
			}
		}
	}
}

func TestAWriteThatTheDiskHasDroppedIsALossIfARecordFollows(t *testing.T) {
	for _, dropped := range []int{1, blockSectors} {
		w, f := newLog()
		empty := slices.Clone(f)
		records := add(t, w, f, 1, 1000, 1000)
		copy(f[testOffset:], empty[testOffset:][:dropped*sectorBytes])
		if got := Read(f, w.Place, secret(), 1); !got.Lost || !got.has(records[1:]) {
			t.Errorf("%d old sectors: got %d records, lost %v; want the second, and a loss", dropped, len(got.Records), got.Lost)
		}
	}
}

func TestOnlyItsOwnSecretAndIDReadALog(t *testing.T) {
	w, f := newLog()
	records := add(t, w, f, 1, 100)
	other, _ := newLog()
	for name, got := range map[string]Contents{"secret": Read(f, w.Place, []byte("other"), 1), "ID": Read(f, other.Place, secret(), 1)} {
		if len(got.Records) > 0 || !got.Lost {
			t.Errorf("another %s: got %d records, lost %v; want none, and a loss", name, len(got.Records), got.Lost)
		}
	}
	if got := Read(f, w.Place, nil, 1); !got.has(records) || got.Lost {
		t.Errorf("no secret: got %d records, lost %v; want the record", len(got.Records), got.Lost)
	}
}

func TestFindNeedsOneSectorOfALog(t *testing.T) {
	w, whole := newLog()
	add(t, w, whole, 1, 5000)
	for i := range testBytes / sectorBytes {
		f := make(file, len(whole))
		copy(f.sector(i), whole.sector(i))
		if got, err := Find(t.Context(), f, int64(len(f))); err != nil || !slices.Equal(got, []Place{w.Place}) {
			t.Errorf("sector %d: got %v, %v; want %v", i, got, err, w.Place)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Find(ctx, whole, int64(len(whole))); !errors.Is(err, context.Canceled) {
		t.Errorf("after the end of the context: got %v, want %v", err, context.Canceled)
	}
}

// Without the secret, Read takes any head for true.
func FuzzRead(f *testing.F) {
	w, whole := newLog()
	records := add(f, w, whole, 1, 100, 5000, 100)
	for _, i := range []int{0, 9, 24, 95} {
		f.Add(uint16(i*sectorBytes), bytes.Clone(whole.sector(9)[:headBytes]))
		f.Add(uint16(i*sectorBytes+headBytes-6), []byte{0, 0, 0, 0, 0x7f, 0})
	}
	f.Fuzz(func(t *testing.T, at uint16, change []byte) {
		changed := slices.Clone(whole)
		copy(changed[testOffset+int(at)%testBytes:], change)
		found, err := Find(t.Context(), changed, int64(len(changed)))
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range found {
			if n := len(slices.Concat(Read(changed, p, nil, 0).Records...)); n > p.Bytes {
				t.Errorf("got records of %d bytes in a log of %d", n, p.Bytes)
			}
		}
		got := Read(changed, w.Place, secret(), 1)
		for _, r := range got.Records {
			if !slices.ContainsFunc(records, func(written []byte) bool { return bytes.Equal(r, written) }) {
				t.Errorf("got a record of %d bytes that was never written", len(r))
			}
		}
		if !got.Lost && !got.has(records) {
			t.Errorf("got %d of %d records, and no loss", len(got.Records), len(records))
		}
	})
}
