package receiving

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestWhatRelease13HasLeftInRepeatsIsShown(t *testing.T) {
	r := newReader(t)
	shown := r.text("shown")
	r.save(shown)
	r.wantTexts(t, "", "shown")
	parts, file := r.upload()
	r.save(parts...)
	for _, envelope := range []string{shown, r.letterWith(file)} {
		r.put("repeats/"+r.idOf(envelope), []byte(envelope))
	}
	r.wantFiles(t, "", "#2 "+scan)
	r.wantNames(t, "repeats", 0)
}

// goBack makes the mail folder one of an older release.
func (r *reader) goBack() { must(r.t, os.RemoveAll(filepath.Join(r.mail(), "version"))) }

func TestAFolderIsConvertedOnce(t *testing.T) {
	r := newReader(t)
	r.get(nil, "old")
	obsolete := []string{"repeated", "deleted-whole", "parts-searched"}
	for _, want := range []int{0, 1} {
		for _, name := range obsolete {
			r.put(name, nil)
		}
		r.wantTexts(t, "--all", "old")
		for _, name := range obsolete {
			r.wantNames(t, name, want)
		}
	}
}

func TestANewFolderNeedsNoConversion(t *testing.T) {
	r := newReader(t)
	r.read(t, "")
	r.wantNames(t, "", 0)
	r.save(r.text("first"))
	r.wantNames(t, "version", 1)
}

func TestAFolderOfALaterVersionIsLeftAlone(t *testing.T) {
	r := newReader(t)
	r.get(nil, "later")
	r.put("version", []byte("2\n"))
	_, errPage := OpenMailbox(t.Context(), r.command(t, "").FetchFlags)
	errFetch := StoreForFetch(r.Identity, r.file, "").Save(client.Message{Envelope: r.text("next")})
	for _, err := range []error{r.command(t, "--offline").print(t.Context()), errPage, errFetch} {
		wallettest.WantError(t, err, "has version 2, and this holdmail knows only version 1: upgrade holdmail")
	}
	r.wantNames(t, "*/*", 1)
}

func TestAnInterruptedConversionGoesOn(t *testing.T) {
	r := newReader(t)
	for _, first := range []int{1, 5} {
		parts, file := r.upload()
		r.saveAsMessages(first, append(parts, r.letterWith(file))...)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	wallet.OfflineOpener(r.Identity, inbox.Inbox(r.mail()), contacts.Book{}).Convert(ctx, t.Errorf)
	r.wantNames(t, "version", 0)
	r.wantFiles(t, "", "#4 "+scan+" #8 "+scan)
	r.wantFiles(t, "", "")
}

func TestASecondConversionPrintsNothingAgain(t *testing.T) {
	r := newReader(t)
	parts, file := wallettest.InRawParts(t, r.DID(), "scan.pdf", []byte(scan), 5)
	r.save(append(parts, r.letterWith(file))...)
	r.wantFiles(t, "", "#1 "+scan)
	r.goBack()
	r.wantFiles(t, "", "")
}

// A list keeps a summary of each large envelope that it opens.
func TestNeitherAConversionNorAFileOpensEarlierTexts(t *testing.T) {
	r, relay := readerAtRelay(t, 100)
	r.saveAsMessages(1, string(r.seal(nil, "earlier", with(didcrypt.Attachment{Content: make([]byte, 100_000)}))))
	r.read(t, "")
	parts, file := r.upload()
	relay.deposit(append(parts, r.letterWith(file))...)
	stdout, _ := r.fetch(t, "--json")
	wallettest.WantSaid(t, filesIn(t, stdout), "#2 "+scan)
	r.wantNames(t, "senders/*.summary", 0)
}
