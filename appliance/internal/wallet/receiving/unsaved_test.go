package receiving

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// wantDeletable checks the numbers of the messages that a deletion by age would remove.
func (r *reader) wantDeletable(t *testing.T, want string) {
	t.Helper()
	aged, err := wallet.OfflineOpener(r.Identity, inbox.Inbox(r.mail()), contacts.Book{}).ArrivedBefore(t.Context(), time.Now().Add(time.Hour))
	must(t, err)
	var numbers []string
	for _, e := range aged.Deletable {
		numbers = append(numbers, fmt.Sprint(e.Number))
	}
	if got := strings.Join(numbers, " "); got != want {
		t.Errorf("the messages %q may go, want %q", got, want)
	}
}

func withFiles(count int) func(*didcrypt.Message) {
	var files []didcrypt.Attachment
	for i := range count {
		files = append(files, didcrypt.Attachment{Filename: fmt.Sprint(i), Content: []byte("x")})
	}
	return with(files...)
}

// readWithoutFolder runs a read that can save no attachment.
func (r *reader) readWithoutFolder(t *testing.T) (stdout, stderr string, err error) {
	read := r.command(t, "--offline")
	read.Attachments = filepath.Join(r.file, "below a file")
	stdout, stderr = wallettest.Printed(t, func() error { err = read.print(t.Context()); return nil })
	return stdout, stderr, err
}

func TestTheNextReadSavesTheFurtherFilesOfAContact(t *testing.T) {
	for _, next := range []string{"", "--all", "--after 2", "ann", "1"} {
		r := newReader(t)
		r.get(r.meet("ann"), "album", withFiles(101))
		r.get(nil, "junk", withFiles(101))
		r.read(t, "")
		r.wantNames(t, "files/1/*", 100)
		r.wantDeletable(t, "2")
		stdout, _ := r.read(t, next)
		wantCount(t, stdout, "| album", 1)
		r.wantNames(t, "files/1/*", 101)
		r.wantNames(t, "files/2/*", 100)
		r.read(t, "--all --json")
		r.wantDeletable(t, "1 2")
		r.wantTexts(t, "", "")
	}
}

func TestAnUnsavedMessageGoesByItsNumber(t *testing.T) {
	r := newReader(t)
	r.get(nil, "photo", withFiles(1))
	r.readWithoutFolder(t)
	r.wantDeletable(t, "")
	r.delete(t, 1)
	r.wantEmpty(t)
}

func TestStrangersGetFewMarksAndFewTries(t *testing.T) {
	r := newReader(t)
	for range 990 {
		r.put("unopened/"+uuid.NewV4().String()+".unsaved", nil)
	}
	r.now = time.Now().Add(-time.Hour)
	for range 11 {
		r.get(nil, "junk", withFiles(1))
	}
	r.get(r.meet("ann"), "photo", withFiles(1))
	r.readWithoutFolder(t)
	r.wantDeletable(t, "11")
	stdout, said, err := r.readWithoutFolder(t)
	wallettest.WantError(t, err, "")
	wallettest.WantSaid(t, stdout, "")
	wantCount(t, said, "is still not saved", maxRoundFailures)
}

func TestAMessageStaysNewIfItsUnsavedFileCannotBeNoted(t *testing.T) {
	r := newReader(t)
	r.get(nil, "photo", withFiles(1))
	r.get(nil, "text")
	r.put("unopened", nil)
	stdout, _, err := r.readWithoutFolder(t)
	wallettest.WantError(t, err, "cannot be saved")
	if got := textsIn(stdout); got != "text" {
		t.Errorf("read prints %q, want only the text", got)
	}
	must(t, os.Remove(filepath.Join(r.mail(), "unopened")))
	r.wantDeletable(t, "1")
	r.wantFiles(t, "", "#2 x")
}

// follow runs read --follow until each step has seen its condition.
func (r *reader) follow(t *testing.T, read Reading, steps ...func() bool) (stdout, stderr string) {
	t.Helper()
	ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
	defer stop()
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() {
		defer stop()
		for i, step := range steps {
			for !step() {
				if times.Sleep(ctx, 20*time.Millisecond) != nil {
					t.Errorf("step %d has not ended", i+1)
					return
				}
			}
		}
	})
	read.Follow = true
	return wallettest.Printed(t, func() error { return read.print(ctx) })
}

func TestFollowSavesTheFurtherFilesOfAContact(t *testing.T) {
	for _, name := range []string{"", "ann"} {
		r, relay := readerAtRelay(t, 10)
		relay.deposit(string(r.seal(r.meet("ann"), "album", withFiles(101))), string(r.seal(nil, "junk", withFiles(101))))
		read := r.command(t, name)
		r.follow(t, read, func() bool { return len(r.files("files/1/*")) == 101 })
		if got := len(r.files("files/2/*")); got > 100 {
			t.Errorf("read %s has saved %d files of a stranger, want at most 100", name, got)
		}
	}
}
