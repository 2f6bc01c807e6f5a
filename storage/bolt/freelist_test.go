package bolt

import (
	"encoding/binary"
	"os"
	"testing"

	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// The disk damages the length of the list of free pages while the store is open. The next commit frees as many pages.
func TestDamagedFreeListFreesNoMail(t *testing.T) {
	closed, _ := newLetters(t, true)
	raw, err := os.ReadFile(closed)
	if err != nil {
		t.Fatal(err)
	}
	for _, overflow := range []uint32{3, 1<<32 - 1} {
		s := mustOpenCopy(t, raw)
		length := binary.LittleEndian.AppendUint32(nil, overflow)
		if _, err := s.writer.space.File().WriteAt(length, s.writer.freeList.Offset()+12); err != nil {
			t.Fatal(err)
		}
		s.mustAdd(t, []byte("hello"), "bob")
		if s.damages.count() != 1 {
			t.Errorf("%d damages were reported; want 1", s.damages.count())
		}
		f := pages.Open(s.writer.space.File(), s.writer.space.Size())
		states, err := f.States()
		if err == nil {
			err = f.Verify(t.Context(), states[0], func(err error) error { return err })
		}
		if err != nil {
			t.Errorf("after the length %d: %v", overflow, err)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}
