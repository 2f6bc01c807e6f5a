package guard

import (
	"context"
	"fmt"
	"os"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// LastState returns the state after the last commit. If one of the two states is damaged, nobody knows
// whether it was the last. A power cut does not damage it, because it fits into one sector of the disk.
func LastState(f *pages.File) (pages.State, error) {
	states, err := f.States()
	if err != nil {
		return pages.State{}, err
	}
	if len(states) < 2 {
		return pages.State{}, fmt.Errorf("one of the first two pages is damaged, and the last mail may be missing: %w", storage.ErrDamaged)
	}
	return states[0], nil
}

// verifyLast reads all pages of the last state of a file.
func verifyLast(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	st, err := file.Stat()
	if err != nil {
		return err
	}
	f := pages.Open(file, st.Size())
	last, err := LastState(f)
	if err != nil {
		return err
	}
	return f.Verify(context.Background(), last, func(err error) error { return err })
}
