//go:build slow

package receiving

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// nearlyFull puts the mail folder on a disk of 40 MiB, with a reserve of 4 MiB, and leaves so many KiB free. It returns a
// function that frees the rest.
func (r *reader) nearlyFull(free int) (makeRoom func()) {
	r.onDisk("40m")
	filler := filepath.Join(r.mail(), "filler")
	must(r.t, os.WriteFile(filler, make([]byte, 40<<20-free<<10), 0o600))
	return func() { must(r.t, os.Remove(filler)) }
}

func withBytes(size int) func(*didcrypt.Message) {
	return with(didcrypt.Attachment{Filename: "a", Content: make([]byte, size)})
}

const waitsForRoom = "until you make room"

func TestStrangersLeaveTheReserveFree(t *testing.T) {
	r, relay := readerAtRelay(t, 10_000)
	makeRoom := r.nearlyFull(6 << 10)
	for range 20 {
		parts, _, _ := r.video()
		relay.deposit(parts[0], string(r.seal(nil, "junk", withBytes(100_000))))
	}
	var said string
	for range 3 {
		_, said = wallettest.Printed(t, func() error { r.command(t, "").print(t.Context()); return nil })
		wantCount(t, said, waitsForRoom, 1)
		if room := inbox.RoomAt(r.mail()); room.Spare < 0 || room.Spare > 1<<20 {
			t.Errorf("%d bytes are free above the reserve, want up to 1 MiB", room.Spare)
		}
	}
	makeRoom()
	_, said = r.fetch(t, "")
	wantCount(t, said, waitsForRoom, 0)
	r.wantNames(t, "files/*/a", 20)
}

func TestMailThatWaitsForRoomIsDownloadedOnceAndStaysUnread(t *testing.T) {
	r, relay := readerAtRelay(t, 10_000)
	makeRoom := r.nearlyFull(3 << 10)
	ann, ben := r.meet("ann"), wallettest.NewAddress(t, "https://b.example")
	content := strings.Repeat("a", 300_000)
	parts, file := wallettest.InParts(t, r.DID(), "a", []byte(content), 100_000)
	relay.deposit(r.text("junk"), string(r.seal(ben, "hello")))
	relay.deposit(append(parts, string(r.seal(ann, "look", with(file))))...)
	r.wantFetched(t, "", "#1 "+content)
	relay.change(func() { relay.served = nil })
	_, said := r.fetch(t, "")
	wallettest.WantSaid(t, said, waitsForRoom)
	relay.want(t, 0, 2)
	if read := relay.state().readUpTo; read != "" {
		t.Errorf("the mail up to %s counts as read, want none", read)
	}
	r.replace("ben", ben.DID())
	relay.deposit(string(r.seal(r.Identity, "the disk is full")))
	r.wantFetched(t, "", "#2 #3")
	relay.want(t, 2, 1)
	makeRoom()
	r.wantFetched(t, "", "#4")
	relay.want(t, 1, 0)
	r.wantNames(t, "left/*", 0)
}

func TestAContactWhosePartsDoNotFitIsAnError(t *testing.T) {
	r, relay := readerAtRelay(t, 10_000)
	r.nearlyFull(200)
	parts, file := wallettest.InParts(t, r.DID(), "a", make([]byte, 300_000), 100_000)
	relay.deposit(append(parts, string(r.seal(r.meet("ann"), "look", with(file))))...)
	var err error
	wallettest.Printed(t, func() error { err = r.command(t, "").print(t.Context()); return nil })
	wallettest.WantError(t, err, errNoRoom.Error())
}

func TestFollowGetsWhatAFullDiskHasRefused(t *testing.T) {
	for name, free := range map[string]int{"the reserve": 3 << 10, "no room for the list": 0} {
		t.Run(name, func(t *testing.T) {
			r, relay := readerAtRelay(t, 10_000)
			makeRoom := r.nearlyFull(free)
			relay.deposit(r.text("junk"))
			var warnings atomic.Int32
			read := r.command(t, "")
			read.Notify = func(n notice.Notice) error {
				warnings.Add(int32(strings.Count(n.Text, waitsForRoom)))
				return nil
			}
			r.follow(t, read,
				func() bool { return warnings.Load() > 0 },
				func() bool { time.Sleep(4 * minPause); relay.want(t, 1, 1); makeRoom(); return true },
				func() bool { return len(r.files("seen/*")) == 1 })
			if got := warnings.Load(); got != 1 {
				t.Errorf("%d warnings, want 1", got)
			}
		})
	}
}

func TestFollowSavesAFileOnceThereIsRoom(t *testing.T) {
	r, relay := readerAtRelay(t, 10_000)
	makeRoom := r.nearlyFull(2 << 10)
	relay.deposit(string(r.seal(r.meet("ann"), "scan", withBytes(1<<20))))
	r.follow(t, r.command(t, ""),
		func() bool { return len(r.files("unopened/*.unsaved")) == 1 },
		func() bool { makeRoom(); return true },
		func() bool { return len(r.files("files/1/a")) == 1 && len(r.files("unopened/*")) == 0 })
}

func TestABlockRemovesMailThatWaitsForRoom(t *testing.T) {
	r, relay := readerAtRelay(t, 10_000)
	r.nearlyFull(3 << 10)
	eve := wallettest.NewAddress(t, "https://e.example")
	relay.deposit(string(r.seal(eve, "junk")))
	_, said := r.fetch(t, "")
	wallettest.WantSaid(t, said, waitsForRoom)
	must(t, contacts.Block(r.contacts, eve.DID()))
	relay.change(func() { relay.served = nil })
	r.wantFetched(t, "", "")
	relay.want(t, 1, 0)
	r.wantNames(t, "left/*", 0)
}
