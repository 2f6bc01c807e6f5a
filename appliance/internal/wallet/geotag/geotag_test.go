package geotag

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// cleaned returns a file without its positions, read in short pieces.
func cleaned(t testing.TB, v vector) (string, Report) {
	t.Helper()
	report, err := Scan(strings.NewReader(v.file), int64(len(v.file)), v.name)
	if err != nil {
		t.Fatalf("%s: %v", v.name, err)
	}
	got, err := io.ReadAll(report.Reader(iotest.HalfReader(strings.NewReader(v.file))))
	if err != nil {
		t.Fatalf("%s: %v", v.name, err)
	}
	return string(got), report
}

func TestOnlyThePositionIsOverwritten(t *testing.T) {
	for _, v := range vectors() {
		got, report := cleaned(t, v)
		if got != v.want || report.IsUnchecked != v.isUnchecked {
			t.Errorf("%s: unchecked is %v, want %v\n got %.700q\nwant %.700q", v.name, report.IsUnchecked, v.isUnchecked, got, v.want)
		}
		if hasPosition := v.file != v.want; hasPosition != (len(report.Patches) > 0) {
			t.Errorf("%s has %d patches, want some: %v", v.name, len(report.Patches), hasPosition)
		}
	}
}

func TestADamagedFileIsNoErrorAndGetsNoPatchBeyondItsEnd(t *testing.T) {
	for _, v := range mutants(200) {
		_, report := cleaned(t, v)
		for _, p := range report.Patches {
			if p.Offset < 0 || int(p.Offset)+len(p.Bytes) > len(v.file) {
				t.Fatalf("%q has a patch of %d bytes at %d", v.file, len(p.Bytes), p.Offset)
			}
		}
	}
}

// video is an MP4 with frames of any size, which cannot be read.
type video struct {
	head, tail string
	size       int64
}

var errFrames = errors.New("the frames are read")

func (v video) ReadAt(b []byte, offset int64) (int, error) {
	if start := v.size - int64(len(v.tail)); offset >= start {
		return strings.NewReader(v.tail).ReadAt(b, offset-start)
	}
	if offset+int64(len(b)) <= int64(len(v.head)) {
		return copy(b, v.head[offset:]), nil
	}
	return 0, errFrames
}

func TestTheFramesOfAVideoAreNotRead(t *testing.T) {
	v := video{head: ftyp + u32(1) + "mdat" + u32(1) + u32(0), tail: maker{true}.moov()}
	v.size = int64(len(ftyp)+len(v.tail)) + 1<<32
	report, err := Scan(v, v.size, "")
	got := []byte(v.tail)
	report.Apply(got, v.size-int64(len(got)))
	if want := (maker{false}).moov(); err != nil || report.IsUnchecked || string(got) != want {
		t.Errorf("got %q, %+v, %v; want %q", got, report, err, want)
	}
}

func TestAFailedReadIsAnError(t *testing.T) {
	if _, err := Scan(video{head: maker{true}.jpeg(), size: 1e6}, 1e6, ""); !errors.Is(err, errFrames) {
		t.Errorf("got %v, want %v", err, errFrames)
	}
}
