//go:build slow

package inbox_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/tests/disktest"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/didcrypt"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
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
			if highest, err := in.Highest(); highest != tt.highest || err != nil {
				t.Errorf("Highest = %d, %v; want %d", highest, err, tt.highest)
			}
			save(t, in, envelopes[kept:]...)
			wantNew(t, in, strings.Join(envelopes[min(tt.shown, kept):kept], ""), 0)
		})
	}
}

func TestDeleteOnAFullDiskFindsThePartsBeforeItEmptiesTheirLetter(t *testing.T) {
	in := inbox.Inbox(disktest.Ext4(t))
	parts, file := wallettest.InParts(t, wallettest.NewAddress(t, "https://a.example").DID(), "a", make([]byte, 50_000), 50_000)
	save(t, in, parts[0], "letter")
	entries, errNew := in.NewExcept(nil)
	disktest.Fill(t, string(in))
	_, errDelete := in.Delete(t.Context(), entries, func(e inbox.Entry) [][]didcrypt.PartLink {
		if envelope, _ := os.ReadFile(e.Path); len(envelope) == 0 {
			return nil
		}
		return [][]didcrypt.PartLink{file.Parts()}
	})
	loose, errLoose := in.Loose()
	if err := errors.Join(errNew, errDelete, errLoose); err != nil || len(loose) > 0 {
		t.Errorf("%d parts are left, %v; want none", len(loose), err)
	}
}
