package receiving

import (
	"os"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

// repeatOf returns the envelopes of a message that goes in parts after its whole envelope may have arrived.
func (r *reader) repeatOf(whole string) []string {
	parts, file := r.upload()
	m := didcrypt.Basic("", r.DID(), "look", r.now)
	m.Attachments = []didcrypt.Attachment{file}
	letter, _, err := didcrypt.Encrypt(m, nil, partyOf(r.t, r.Identity), []byte(whole))
	must(r.t, err)
	return append(parts, string(letter))
}

func TestARepeatGoesWithItsPartsIfTheOwnerHasTheOriginal(t *testing.T) {
	for name, tt := range map[string]struct {
		before func(t *testing.T, r *reader, relay *flakyRelay, whole string)
		want   string
	}{
		"in one fetch": {func(_ *testing.T, _ *reader, relay *flakyRelay, whole string) { relay.deposit(whole) }, "#1"},
		"new":          {func(_ *testing.T, r *reader, _ *flakyRelay, whole string) { r.save(whole) }, "#1"},
		"shown":        {func(t *testing.T, r *reader, _ *flakyRelay, whole string) { r.save(whole); r.read(t, "") }, ""},
		"while another read prints": {func(_ *testing.T, r *reader, _ *flakyRelay, whole string) {
			r.saveAsMessages(1, whole)
		}, ""},
		"deleted": {func(t *testing.T, r *reader, _ *flakyRelay, whole string) {
			r.save(whole)
			r.read(t, "")
			r.delete(t, 1)
		}, ""},
		"damaged": {func(t *testing.T, r *reader, _ *flakyRelay, whole string) {
			r.save(whole)
			r.read(t, "")
			must(t, os.WriteFile(r.files("seen/*")[0], []byte("damaged"), 0o600))
		}, "#2 " + scan},
		"missing": {func(*testing.T, *reader, *flakyRelay, string) {}, "#1 " + scan},
	} {
		t.Run(name, func(t *testing.T) {
			r, relay := readerAtRelay(t, 100)
			whole := r.text("look")
			tt.before(t, r, relay, whole)
			relay.deposit(r.repeatOf(whole)...)
			stdout, said := r.fetch(t, "--json")
			if got, left := filesIn(t, stdout), len(relay.state().mail); got != tt.want || left > 0 {
				t.Errorf("read gives %q and leaves %d messages, want %q and none", got, left, tt.want)
			}
			wantCount(t, said, "parts", 0)
			r.wantNames(t, "parts/*", 0)
			r.wantNames(t, "repeats/*", 0)
		})
	}
}

func TestARepeatIsDroppedIfItsOriginalComesBeforeItIsShown(t *testing.T) {
	r := newReader(t)
	whole := r.text("look")
	r.save(append(r.repeatOf(whole), whole)...) // as from two relays
	r.wantFiles(t, "", "#1")
	r.wantNames(t, "parts/*", 0)
}

// A sender makes a third envelope if its whole one is refused, and another relay does not announce raw parts.
func TestARepeatOfARepeatIsDropped(t *testing.T) {
	for hasWhole, want := range map[bool]string{false: "#1 " + scan, true: "#1"} {
		r := newReader(t)
		whole := r.text("look")
		second := r.repeatOf(whole)
		r.save(append(r.repeatOf(second[len(second)-1]), second...)...)
		if hasWhole {
			r.save(whole)
		}
		r.wantFiles(t, "", want)
		r.wantNames(t, "parts/*", 0)
		r.wantNames(t, "repeats/*", 0)
	}
}

func TestARepeatSuppressesNoOtherMessage(t *testing.T) {
	r := newReader(t)
	whole := r.text("another text")
	r.save(r.repeatOf(whole)...)
	r.wantFiles(t, "", "#1 "+scan)
	r.save(whole)
	r.wantFiles(t, "", "#2")
}
