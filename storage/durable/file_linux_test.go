package durable_test

import (
	"errors"
	"io/fs"
	"testing"

	"github.com/holdmail/holdmail/storage/durable"
)

func TestMakeFolderFailsInProc(t *testing.T) {
	for range 2 {
		if err := durable.MakeFolder("/proc/holdmail/mail"); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("MakeFolder in /proc: %v, want fs.ErrNotExist", err)
		}
	}
}
