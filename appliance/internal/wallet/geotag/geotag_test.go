package geotag

import (
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// cleaned returns a file without its metadata, read in short pieces.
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

func TestOnlyWhatShowsAFileStays(t *testing.T) {
	for _, v := range vectors() {
		got, report := cleaned(t, v)
		if got != v.want || report.IsUnclean != v.isUnclean {
			t.Errorf("%s: unclean is %v, want %v\n got %.700q\nwant %.700q", v.name, report.IsUnclean, v.isUnclean, got, v.want)
		}
		if hasMetadata := v.file != v.want; hasMetadata != (len(report.Patches) > 0) {
			t.Errorf("%s has %d patches, want some: %v", v.name, len(report.Patches), hasMetadata)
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

// video is an MP4 whose frames are zeros of any length.
type video struct {
	head, tail string
	size       int64
	readBytes  int64
}

func videoOf(m maker, frameBytes int) *video {
	head := ftyp + u32(1) + "mdat" + string(binary.BigEndian.AppendUint64(nil, uint64(16+frameBytes+len(m.oldIndex()))))
	tail := m.oldIndex() + m.moov()
	return &video{head: head, tail: tail, size: int64(len(head) + frameBytes + len(tail))}
}

func (v *video) ReadAt(b []byte, offset int64) (int, error) {
	v.readBytes += int64(len(b))
	Report{Patches: []Patch{{0, []byte(v.head)}, {v.size - int64(len(v.tail)), []byte(v.tail)}}}.Apply(b, offset)
	return len(b), nil
}

func TestTheLargestVideoThatCanBeSentIsCleaned(t *testing.T) {
	v := videoOf(camera(), 500e6)
	report, err := Scan(v, v.size, "")
	got := []byte(v.tail)
	report.Apply(got, v.size-int64(len(got)))
	if want := videoOf(maker{}, 0).tail; err != nil || report.IsUnclean || string(got) != want {
		t.Errorf("got %q, %+v, %v; want %q", got, report, err, want)
	}
}

func TestTheWorkForAFileIsBounded(t *testing.T) {
	v := videoOf(camera(), 2e9)
	if report, err := Scan(v, v.size, ""); err != nil || !report.IsUnclean || v.readBytes > maxReadBytes {
		t.Errorf("got %+v, %v after %d bytes; want an unclean file after at most %d", report, err, v.readBytes, maxReadBytes)
	}
}

func TestAFailedReadIsAnError(t *testing.T) {
	if _, err := Scan(strings.NewReader(camera().jpeg()), 1e6, ""); !errors.Is(err, io.EOF) {
		t.Errorf("got %v, want %v", err, io.EOF)
	}
}
