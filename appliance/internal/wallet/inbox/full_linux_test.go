//go:build slow

package inbox_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/holdmail/holdmail/storage/disktest"
	"github.com/holdmail/holdmail/storage/durable"
)

func TestDeleteWorksOnAFullDisk(t *testing.T) {
	const count = 400
	var envelopes []string
	for i := range count {
		envelopes = append(envelopes, fmt.Sprintf("%3000d", i))
	}
	for name, tt := range map[string]struct {
		disk                    func(testing.TB) string
		shown, deleted, highest int
	}{
		"nothing was ever shown":        {disktest.Ext4, 0, 3, 3},
		"the folder seen must grow":     {disktest.Ext4, 1, 200, 201},
		"many numbers are not recorded": {disktest.Ext4, count, 1, count},
		"btrfs":                         {disktest.Btrfs, 1, 200, 201},
	} {
		t.Run(name, func(t *testing.T) {
			in := inbox.Inbox(tt.disk(t))
			save(t, in, envelopes...)
			entries, err := in.NewExcept(nil)
			if tt.shown > 0 {
				wantNew(t, in, strings.Join(envelopes[:tt.shown], ""), tt.shown+1)
				err = errors.Join(err, os.Remove(filepath.Join(string(in), "shown")))
			}
			if err != nil {
				t.Fatal(err)
			}
			free, kept := disktest.Fill(t, string(in)), count-tt.deleted
			if deleted, err := in.Delete(t.Context(), entries[kept:], noLinks); deleted != tt.deleted || err != nil {
				t.Fatalf("Delete = %d, %v; want %d", deleted, err, tt.deleted)
			}
			free()
			if highest, err := in.Highest(0); highest != tt.highest || err != nil {
				t.Errorf("Highest = %d, %v; want %d", highest, err, tt.highest)
			}
			save(t, in, envelopes[kept:]...)
			wantNew(t, in, strings.Join(envelopes[min(tt.shown, kept):kept], ""), 0)
		})
	}
}

// The blocks that a user frees go to root's reserve if root has used that. Files without blocks have the same effect.
func TestMessagesThatAreEmptiedInVainKeepTheirArrival(t *testing.T) {
	in := inbox.Inbox(disktest.Ext4(t))
	save(t, in, "a", "b")
	entries, err := in.NewExcept(nil)
	arrived := time.Unix(1e9, 0)
	for _, e := range entries {
		err = errors.Join(err, os.Truncate(e.Path, 0), os.Truncate(e.Path, 9), os.Chtimes(e.Path, arrived, arrived))
	}
	if err != nil {
		t.Fatal(err)
	}
	free := disktest.Fill(t, string(in))
	if _, err := in.Delete(t.Context(), entries, noLinks); !durable.IsFull(err) || !strings.Contains(err.Error(), "make room") {
		t.Fatalf("got %v, want a full disk, and the advice to make room", err)
	}
	free()
	if left, err := in.NewExcept(nil); err != nil || len(left) != 2 || !left[0].Arrived.Equal(arrived) {
		t.Errorf("got %+v, %v; want two entries of %v", left, err, arrived)
	}
	if deleted, err := in.Delete(t.Context(), entries, noLinks); deleted != 2 || err != nil {
		t.Errorf("with room, Delete = %d, %v; want 2", deleted, err)
	}
}

func TestDeleteOnAFullDiskFindsThePartsBeforeItEmptiesTheirLetter(t *testing.T) {
	in := inbox.Inbox(disktest.Ext4(t))
	parts, file := wallettest.InParts(t, wallettest.NewAddress(t, "https://a.example").DID(), "a", make([]byte, 50_000), 50_000)
	save(t, in, parts[0], "letter")
	entries, errNew := in.NewExcept(nil)
	disktest.Fill(t, string(in))
	_, errDelete := in.Delete(t.Context(), entries, linksOf(func(e inbox.Entry) [][]didcrypt.PartLink {
		if envelope, _ := os.ReadFile(e.Path); len(envelope) == 0 {
			return nil
		}
		return [][]didcrypt.PartLink{file.Parts()}
	}))
	loose, errLoose := in.Loose().List()
	if err := errors.Join(errNew, errDelete, errLoose); err != nil || len(loose) > 0 {
		t.Errorf("%d parts are left, %v; want none", len(loose), err)
	}
}
