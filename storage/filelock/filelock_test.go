package filelock

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

func openTwice(t *testing.T) (first, second *os.File) {
	t.Helper()
	folder := t.TempDir()
	first, errFirst := os.Open(folder)
	second, errSecond := os.Open(folder)
	if err := errors.Join(errFirst, errSecond); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { first.Close(); second.Close() })
	return first, second
}

func TestOnlySharedLocksGoTogether(t *testing.T) {
	for _, tt := range []struct {
		held, tried Mode
		want        error
	}{
		{Shared, Shared, nil},
		{Shared, Exclusive, ErrBusy},
		{Exclusive, Shared, ErrBusy},
		{Exclusive, Exclusive, ErrBusy},
	} {
		first, second := openTwice(t)
		if err := Wait(first, tt.held); err != nil {
			t.Fatal(err)
		}
		if err := Try(second, tt.tried); !errors.Is(err, tt.want) {
			t.Errorf("Try(%v) beside %v = %v, want %v", tt.tried, tt.held, err, tt.want)
		}
	}
}

func TestWaitReturnsAfterUnlock(t *testing.T) {
	first, second := openTwice(t)
	if err := Try(first, Exclusive); err != nil {
		t.Fatal(err)
	}
	locked := make(chan error)
	go func() { locked <- Wait(second, Exclusive) }()
	if err := errors.Join(Unlock(first), <-locked); err != nil {
		t.Fatal(err)
	}
	if err := Try(first, Shared); !errors.Is(err, ErrBusy) {
		t.Errorf("Try after Wait has returned = %v, want ErrBusy", err)
	}
}

func TestAFileSystemWithoutLocksIsNotBusy(t *testing.T) {
	for _, number := range []syscall.Errno{syscall.ENOLCK, syscall.ENOSYS, syscall.EOPNOTSUPP} {
		if err := translate(number); !errors.Is(err, ErrUnsupported) || errors.Is(err, ErrBusy) {
			t.Errorf("%v becomes %v, want ErrUnsupported", number, err)
		}
	}
}
