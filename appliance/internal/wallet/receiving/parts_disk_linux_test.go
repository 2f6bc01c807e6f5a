//go:build slow

package receiving

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage/durable"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/holdmail/holdmail/storage/disktest"
)

// onDisk puts the mail folder on a disk of a size, such as 4m. It returns a function that changes the size.
func (r *reader) onDisk(size string) (resize func(size string)) {
	must(r.t, os.Mkdir(r.mail(), 0o700))
	disktest.Run(r.t, "mount", "-t", "tmpfs", "-o", "size="+size, "none", r.mail())
	r.t.Cleanup(func() { disktest.Run(r.t, "umount", "--lazy", r.mail()) })
	return func(size string) { disktest.Run(r.t, "mount", "-o", "remount,size="+size, r.mail()) }
}

// video returns the four parts of a file of 1 MiB, its letter, and its content.
func (r *reader) video() (parts []string, letter, content string) {
	content = strings.Repeat("a", 1<<20)
	parts, file := wallettest.InParts(r.t, r.DID(), "video.mp4", []byte(content), 1<<18)
	return parts, r.letterWith(file), content
}

func TestAtTheBoundPartsStayAtTheRelayUntilTheirLetterComes(t *testing.T) {
	r, relay := readerAtRelay(t, 2)
	parts, file := r.upload()
	r.save(parts[0])
	r.fillBound()
	relay.deposit(parts[1], parts[2], r.text("hello"))
	r.wantFetched(t, "", "#1")
	r.wantNames(t, "parts/*", 2)
	r.wantFetched(t, "", "")
	relay.want(t, 3, 2)
	relay.deposit(r.letterWith(file))
	r.wantFetched(t, "", "#2 "+scan)
	relay.want(t, 4, 0) // the letter waits for its parts, and so comes twice
}

func TestOnAFullDiskATextPassesThePartsBeforeIt(t *testing.T) {
	atEachRelay(t, 10_000, func(t *testing.T, r *reader, relay *flakyRelay) {
		resize := r.onDisk("1m")
		taken, file := r.upload()
		r.save(taken...)
		parts, letter, content := r.video()
		relay.deposit(append(parts, r.text("hello"))...)
		r.wantFetched(t, "", "#1")
		relay.deposit(letter, r.letterWith(file))
		stdout, stderr := r.fetch(t, "--json")
		wallettest.WantSaid(t, stderr, waitsForRoom)
		if got, want := filesIn(t, stdout), "#2 it is incomplete, with 4 of 4 parts missing #3 "+scan; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		resize("8m")
		r.wantFetched(t, "", "#2 "+content)
		if left := len(relay.state().mail); left != 0 {
			t.Errorf("%d messages stay at the relay, want none", left)
		}
	})
}

func TestPartsThatWereLeftEarlierMakeRoomForAText(t *testing.T) {
	r, relay := readerAtRelay(t, 10_000)
	r.onDisk("4m")
	parts, _, _ := r.video()
	relay.deposit(parts...)
	r.wantFetched(t, "", "")
	disktest.Fill(t, r.mail())
	relay.deposit(string(r.seal(r.meet("ann"), "hello")))
	r.wantFetched(t, "", "#1")
}

func TestDroppedPartsAreTakenOnceThereIsRoom(t *testing.T) {
	r, relay := readerAtRelay(t, 3)
	parts, _ := r.upload()
	junk := r.fillBound()
	relay.deposit(parts...)
	r.wantFetched(t, "", "")
	relay.want(t, 3, 3)
	must(t, os.Remove(junk))
	r.wantFetched(t, "", "")
	relay.want(t, 3, 0)
	r.wantNames(t, "parts/*", 3)
}

func TestAMessageStaysAtTheRelayWithThePartsThatDoNotFit(t *testing.T) {
	atEachRelay(t, 10_000, func(t *testing.T, laptop *reader, relay *flakyRelay) {
		desktop := laptop.twin()
		laptop.onDisk("1m")
		parts, letter, content := laptop.video()
		relay.deposit(append(parts, letter, laptop.text("hello"))...)
		for _, want := range []string{"#1 it is incomplete, with 4 of 4 parts missing #2", ""} {
			stdout, _ := wallettest.Printed(t, func() error { laptop.command(t, "--json").print(t.Context()); return nil })
			if got := filesIn(t, stdout); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		desktop.wantFetched(t, "", "#1 "+content)
		relay.change(func() { relay.served = nil })
		laptop.wantFetched(t, "", "")
		relay.want(t, 0, 0)
	})
}

func TestAFileThatIsCompletedOnAFullDiskIsPrintedAgain(t *testing.T) {
	r := newReader(t)
	resize := r.onDisk("1m")
	parts, file := r.upload()
	r.save(parts[0], r.letterWith(file))
	r.read(t, "")
	r.save(parts[1:]...)
	disktest.Fill(t, r.mail())
	wallettest.Printed(t, func() error { (&gatherer{account: r.account(t)}).gather(t.Context(), time.Time{}, 0); return nil })
	resize("2m")
	r.wantFiles(t, "--after 1", "#1 "+scan)
}

func TestAFolderThatIsNotConvertedIsReadAndDeletedOnAFullDisk(t *testing.T) {
	r := newReader(t)
	r.onDisk("1m")
	parts, file := r.upload()
	r.saveAsMessages(1, r.text("first"), parts[0], parts[1], parts[2], r.letterWith(file))
	waiting := r.text("waiting")
	r.put("repeats/"+r.idOf(waiting), []byte(waiting))
	filler := filepath.Join(r.mail(), "filler")
	if err := os.WriteFile(filler, make([]byte, 1<<20), 0o600); !durable.IsFull(err) {
		t.Fatalf("got %v, want a full disk", err)
	}
	stdout, said := r.read(t, "1")
	wallettest.WantSaid(t, stdout, "| first")
	wallettest.WantSaid(t, said, "until the folder can be converted")
	r.delete(t, 1)
	must(t, os.Remove(filler))
	r.wantFiles(t, "", "#6 #5 "+scan)
	r.wantNames(t, "version", 1)
}
