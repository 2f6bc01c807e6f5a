package sending

import (
	"cmp"
	"crypto/ecdh"
	"io"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestOnlyTheSameMessageCountsAsARetry(t *testing.T) {
	const ann = "did:web:ann.example"
	bob := did.Party{ID: "did:web:bob.example"}
	other, _ := wallettest.SavedIdentity(t, "https://relay.example")
	rekeyed := did.Party{ID: bob.ID, Agreement: []did.AgreementKey{{Key: other.AgreementKey().PublicKey()}}}
	message := func(text, name, content string) Draft {
		d := Draft{Text: text}
		d.Attach(name, []byte(content))
		wallettest.WantError(t, d.read(t.Context(), notice.Print, true), "")
		return d
	}
	first := message("hi", "a", "b").digest(outbox.Labels{}, ann, bob)
	for _, tt := range []struct {
		name  string
		draft Draft
		from  did.ID
		to    did.Party
		want  bool
	}{
		{"the same", message("hi", "a", "b"), ann, bob, true},
		{"another text", message("ho", "a", "b"), ann, bob, false},
		{"another file name", message("hi", "c", "b"), ann, bob, false},
		{"another file content", message("hi", "a", "c"), ann, bob, false},
		{"no file", Draft{Text: "hi"}, ann, bob, false},
		{"in a thread", Draft{Thread: "1", Text: "hi", files: message("hi", "a", "b").files}, ann, bob, false},
		{"anonymous", message("hi", "a", "b"), "", bob, false},
		{"another recipient", message("hi", "a", "b"), ann, did.Party{ID: ann}, false},
		{"the recipient has a new key", message("hi", "a", "b"), ann, rekeyed, false},
	} {
		same := tt.draft.digest(outbox.Labels{}, tt.from, tt.to) == first
		if same != tt.want {
			t.Errorf("%s: same digest = %v, want %v", tt.name, same, tt.want)
		}
	}
}

func TestTheDigestIsThatOfRelease9(t *testing.T) {
	const want = "e9acb557663de214c60a71c468d2b8196f6f449c743e87df8f7918772d5c8f4f"
	key, err := ecdh.X25519().NewPublicKey(make([]byte, 32))
	wallettest.WantError(t, err, "")
	d := Draft{Text: "hi", Thread: "7"}
	d.AttachReader("a", 1, func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader("b")), nil })
	d.Attach("c", nil)
	wallettest.WantError(t, d.read(t.Context(), notice.Print, true), "")
	if got := d.digest(outbox.Labels{}, "did:x:ann", did.Party{ID: "did:x:bob", Agreement: []did.AgreementKey{{Key: key}}}); got != want {
		t.Errorf("the digest is %s, want %s", got, want)
	}
}

func TestAFileHasTheMediaTypeOfItsBytes(t *testing.T) {
	const png = "\x89PNG\r\n\x1a\n"
	var d Draft
	d.AttachReader("photo.txt", int64(len(png)), func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(png)), nil })
	d.Attach("café.txt", []byte("hi"))
	wallettest.WantError(t, d.read(t.Context(), notice.Print, true), "")
	want := []didcrypt.Attachment{
		{Filename: "photo.txt", MediaType: "image/png", Content: []byte(png)},
		{Filename: "café.txt", MediaType: "text/plain", Content: []byte("hi")},
	}
	if got := d.message("", "", nil).Attachments; !reflect.DeepEqual(got, want) {
		t.Errorf("attachments = %+v, want %+v", got, want)
	}
}

func TestAFileMustNotChangeWhileItIsRead(t *testing.T) {
	for name, tt := range map[string]struct{ second, want string }{
		"the same":    {"abc", ""},
		"other bytes": {"abd", "has changed"},
		"shorter":     {"ab", "has changed"},
		"empty":       {"", "has changed"},
		"longer":      {"abcd", ""},
	} {
		t.Run(name, func(t *testing.T) {
			var last error
			f := file{name: "a", size: 3}
			for _, content := range []string{"abc", tt.second} {
				f.open = func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(content)), nil }
				for _, last = range f.pieces(t.Context()) {
				}
			}
			wallettest.WantError(t, last, tt.want)
		})
	}
}

func TestADraftFromTheOutboxKeepsFormatsAndTimes(t *testing.T) {
	then := time.Unix(1_600_000_000, 0)
	var d Draft
	d.Attach("a.zip", []byte("b"))
	d.Describe(didcrypt.FolderFormat, then)
	got := draftOf(d.message("", "", nil)).message("", "", make([]outbox.Part, 1)).Attachments[0]
	if got.Format != didcrypt.FolderFormat || !got.Modified.Equal(then) {
		t.Errorf("got %+v, want a folder of %v", got, then)
	}
}

func TestARepeatHasTheSameFormatAndAnyTime(t *testing.T) {
	digest := func(format string, seconds int64) string {
		var d Draft
		d.Attach("a.zip", []byte("b"))
		d.Describe(format, time.Unix(seconds, 0))
		return d.digest(outbox.Labels{}, "", did.Party{})
	}
	if digest("", 1) != digest("", 2) {
		t.Error("another time gives another digest, want the same")
	}
	if digest("", 1) == digest(didcrypt.FolderFormat, 1) {
		t.Error("a folder has the digest of its ZIP, want another")
	}
}

func TestTooManyAttachmentsAreRefused(t *testing.T) {
	var d Draft
	for range 1000 {
		d.Attach("a", nil)
	}
	wallettest.WantError(t, new(outgoing).take(d), "")
	d.Attach("a", nil)
	wallettest.WantError(t, new(outgoing).take(d), "at most 1000 attachments, and this one has 1001: attach their folder")
}

func TestALargeFileGoesAsOneVersionOrNotAtAll(t *testing.T) {
	old := strings.Repeat("a", MaxWholeBytes+1)
	for _, tt := range []struct{ name, first, second, want string }{
		{"a growing log", old + "b", old + "bc", ""},
		{"rewritten before it is read", "b" + old, "b" + old, ""},
		{"rewritten meanwhile", old + "b", "b" + old, "it has changed"},
		{"cut meanwhile", old + "b", old, "it has changed"},
	} {
		path := wallettest.WriteFile(t, "log", old)
		stat, err := os.Stat(path)
		var d Draft
		d.AttachFile(path, stat)
		wallettest.WantError(t, cmp.Or(err, os.WriteFile(path, []byte(tt.first), 0o600), d.read(t.Context(), notice.Print, false), os.WriteFile(path, []byte(tt.second), 0o600)), "")
		var got strings.Builder
		for piece, failed := range d.files[0].pieces(t.Context()) {
			got.Write(piece)
			err = failed
		}
		if wallettest.WantError(t, err, tt.want); err == nil && got.String() != tt.first {
			t.Errorf("%s: got %d bytes, want the %d of the first reading", tt.name, got.Len(), len(tt.first))
		}
	}
}
