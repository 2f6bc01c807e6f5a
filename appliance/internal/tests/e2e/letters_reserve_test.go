//go:build slow

package e2e

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// onFullDisk returns the flags for a mail folder on a disk with so many bytes free, and a function that frees the rest.
func onFullDisk(t *testing.T, free int64) (flags []string, makeRoom func()) {
	disk := mountTmpfs(t)
	filler, mail := filepath.Join(disk, "filler"), filepath.Join(disk, "mail")
	if err := errors.Join(os.Mkdir(mail, 0o700), os.WriteFile(filler, make([]byte, 64<<20-free), 0o600)); err != nil {
		t.Fatal(err)
	}
	return []string{"--mail", mail}, func() { os.Remove(filler) }
}

func TestMailThatExpiresForLackOfRoomIsALoss(t *testing.T) {
	t.Parallel()
	for _, flags := range [][]string{nil, {"--keep"}} {
		r, clock := newBoard(t)
		r.start(t)
		ann, ben := newPenPal(t).at(t, r.URL), newPenPal(t).at(t, r.URL)
		ann.must(t, "contact", "add", "ben", string(ben.DID))
		mail, _ := onFullDisk(t, 1<<20)
		flags = append(flags, mail...)
		ben.must(t, "send", string(ann.DID), "junk", "--anonymous")
		for _, text := range []string{"one", "two"} {
			ben.must(t, "send", string(ann.DID), text)
			ann.reads(t, text, flags...)
		}
		clock.pass(t, 8*24*time.Hour)
		eventually(t, time.Minute, func() (bool, string) {
			_, said, _ := outcomeOf(t, ann.command(append([]string{"read"}, flags...)...))
			return strings.Contains(said, "expired at") && !strings.Contains(said, "make room"), said
		})
	}
}

func TestTheInboxGetsWhatAFullDiskHasRefused(t *testing.T) {
	t.Parallel()
	ann := newPartedMail(t, "scan.pdf", noiseOf(2_000_000))
	ben := newPenPal(t).at(t, ann.relay.URL)
	ann.to.must(t, "contact", "add", "ben", string(ben.DID))
	mail, makeRoom := onFullDisk(t, 0)
	ann.post(t, ann.parts...)
	ann.postLetter(t)
	link, _ := ann.to.inbox(t, mail...)
	page := wallettest.OpenPage(t, link)
	visit := func() string {
		return string(wallettest.Ask[json.RawMessage](t, page, "state", map[string]any{"count": 9, "isVisible": true}))
	}
	eventually(t, time.Minute, func() (bool, string) { state := visit(); return strings.Contains(state, "make room"), state })
	makeRoom()
	ben.must(t, "send", string(ann.to.DID), "Have you got it?")
	eventually(t, 2*time.Minute, func() (bool, string) {
		state := visit()
		parts, _ := filepath.Glob(filepath.Join(mail[1], "senders", "*.parts", "*-*-*"))
		return len(parts) == len(ann.parts) && strings.Contains(state, "the holiday") && !strings.Contains(state, "make room"), state
	})
}
