package receiving

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"uuid"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
)

func withPhoto(m *didcrypt.Message) {
	m.Attachments = []didcrypt.Attachment{{Filename: "photo.jpg", Content: make([]byte, 50_000)}}
}

func (r *reader) files(pattern string) []string {
	files, err := filepath.Glob(filepath.Join(r.mail(), pattern))
	must(r.t, err)
	return slices.DeleteFunc(files, func(path string) bool { // Wine keeps a stream as a file, and the lock of a folder is one on Windows
		return strings.HasSuffix(path, ":Zone.Identifier") || filepath.Base(path) == ".holdmail-lock"
	})
}

func (r *reader) wantSummaries(want int) []string {
	r.t.Helper()
	files := r.files("senders/*.summary")
	if len(files) != want {
		r.t.Fatalf("the summaries are %q, want %d", files, want)
	}
	return files
}

func TestASummaryLeavesOutAMessageAndNeverShowsOne(t *testing.T) {
	r := newReader(t)
	ben := r.meet("ben")
	claimsBen := func(m *didcrypt.Message) { m.From = string(ben.DID()) }
	r.get(nil, "earlier", withPhoto, claimsBen)
	r.read(t, "")
	r.wantSummaries(0)
	r.get(ben, "his", withPhoto)
	r.get(nil, "new", withPhoto, claimsBen)
	first := r.wantTexts(t, "ben", "his")
	wantCount(t, first, "and 1 more may be from ben", 1)
	if photo, _ := os.ReadFile(filepath.Join(r.mail(), "files", "2", "photo.jpg")); len(photo) != 50_000 {
		t.Errorf("his photo has %d bytes", len(photo))
	}

	// Bad summaries change nothing, and are made anew.
	summaries := r.wantSummaries(3)
	must(t, errors.Join(os.Rename(summaries[0], summaries[1]), os.Mkdir(summaries[0], 0o700), os.Truncate(summaries[2], 40)))
	wantCount(t, r.wantTexts(t, "ben", "his"), first, 1)

	// Only the summaries still know what the two others claim.
	for _, envelope := range slices.Concat(r.files("seen/000001-*"), r.files("new/*-*")) {
		must(t, os.WriteFile(envelope, make([]byte, 100_000), 0o600))
	}
	wantCount(t, r.wantTexts(t, "ben", "his"), first, 1)
	must(t, os.WriteFile(r.files("seen/000002-*")[0], make([]byte, 100_000), 0o600))
	r.wantTexts(t, "ben", "")

	must(t, os.Remove(r.files("seen/000001-*")[0]))
	r.read(t, "ben")
	r.wantSummaries(2)
}

func TestWhichEnvelopesGetNoSummary(t *testing.T) {
	r := newReader(t)
	r.meet("ben")
	r.get(nil, "small", func(m *didcrypt.Message) { m.Attachments = []didcrypt.Attachment{{Content: make([]byte, 30_000)}} })
	r.get(nil, strings.Repeat("text ", 20_000))
	r.get(nil, "long name", func(m *didcrypt.Message) {
		m.Attachments = []didcrypt.Attachment{{Filename: strings.Repeat("x", 70_000)}}
	})
	r.put(filepath.Join("new", uuid.NewV4().String()), make([]byte, 100_000))
	r.read(t, "ben")
	r.wantSummaries(0)
}

func TestASummaryWaitsUntilTheKeysOfItsSenderAreSaved(t *testing.T) {
	r := newReader(t)
	cleo := r.meet("cleo")
	r.get(cleo, "hello", withPhoto, func(m *didcrypt.Message) { m.From = "did:cid:cleo" })
	o := wallet.OfflineOpener(r.Identity, inbox.Inbox(r.mail()), contacts.Book{})
	o.Lookup = func(id did.ID) (did.Party, error) {
		return did.Party{ID: id, Agreement: []did.AgreementKey{{ID: string(id) + did.AddressKey, Curve: did.X25519, Key: cleo.AgreementKey().PublicKey()}}}, nil
	}
	entries, err := o.Inbox.NewExcept(nil)
	must(t, err)
	for summaries := range 2 {
		if l, err := o.Outline(entries[0]); err != nil || !l.Proved {
			t.Fatalf("got %+v, %v; want a proved letter", l, err)
		}
		r.wantSummaries(summaries)
	}
}

func TestAConversationNeedsNoRoomForSummaries(t *testing.T) {
	r := newReader(t)
	r.get(r.meet("ben"), "his", withPhoto)
	r.put("senders", nil)
	wantCount(t, r.wantTexts(t, "ben", "his"), "warning", 0)
}

func TestAMessageThatIsDeletedMeanwhileGetsNoSummary(t *testing.T) {
	r := newReader(t)
	r.get(nil, "gone", withPhoto)
	r.read(t, "")
	mail := inbox.Inbox(r.mail())
	seen, err := mail.Seen()
	must(t, err)
	mail.Caches().KeepSummary(seen[0], []byte("early"))
	r.wantSummaries(1)
	_, err = (&opening.Opener{Inbox: mail}).Delete(t.Context(), seen)
	must(t, err)
	r.wantSummaries(0)
	mail.Caches().KeepSummary(seen[0], []byte("late"))
	r.wantSummaries(0)
}
