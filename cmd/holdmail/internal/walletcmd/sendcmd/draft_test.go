package sendcmd

import (
	"crypto/ecdh"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/didcrypt"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/outbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
)

// setStdin makes text the standard input until the test ends.
func setStdin(t *testing.T, text string) {
	t.Helper()
	f, err := os.Open(wallettest.WriteFile(t, "stdin", text))
	if err != nil {
		t.Fatal(err)
	}
	before := os.Stdin
	os.Stdin = f
	t.Cleanup(func() {
		os.Stdin = before
		f.Close()
	})
}

func TestTextOfADraft(t *testing.T) {
	for _, tt := range []struct {
		name             string
		argument         *string
		stdin, want, err string
	}{
		{"an argument is taken as it is", new("hi\n"), "ignored", "hi\n", ""},
		{"no argument", nil, "hi\n", "hi", ""},
		{"a hyphen", new("-"), "hi", "hi", ""},
		{"only the last line end is dropped", nil, "a\r\nb\r\n\r\n", "a\r\nb\r\n", ""},
		{"a byte order mark", nil, "\ufeffhi\n", "hi", ""},
		{"UTF-16", nil, "\xff\xfeh\x00i\x00\r\x00\n\x00", "hi", ""},
		{"UTF-16 without a mark", nil, "G\x00r\x00\xfc\x00", "Grü", ""},
		{"big-endian UTF-16", nil, "\xfe\xff\x04\x14\x04\x30", "Да", ""},
		{"Cyrillic UTF-16 without a mark", nil, "\x14\x04\x30\x04", "", "not in UTF-8"},
		{"Chinese UTF-16 without a mark", nil, "`O}Y\n\x00", "", "not in UTF-8"},
		{"zeros", nil, "\x00\x00\x00", "", "not in UTF-8"},
		{"a list from find -print0", nil, "one\x00two\x00", "one\x00two\x00", ""},
		{"Latin-1 after a mark", nil, "\ufeffGr\xfc\xdfe", "", "not in UTF-8"},
		{"Latin-1", nil, "Gr\xfc\xdfe", "", "not in UTF-8"},
		{"an argument in Latin-1", new("Gr\xfc\xdfe"), "", "", "not in UTF-8"},
		{"only spaces", nil, " \n\n", "", "the message is empty"},
		{"an empty argument", new(""), "ignored", "", "the message is empty"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			setStdin(t, tt.stdin)
			got, err := readDraft(t.Context(), tt.argument, nil)
			wallettest.WantError(t, err, tt.err)
			if err == nil && got.text != tt.want {
				t.Errorf("text = %q, want %q", got.text, tt.want)
			}
		})
	}
}

func TestAMissingAttachmentIsNamedAsOne(t *testing.T) {
	_, err := readDraft(t.Context(), new("hi"), []string{"missing.jpg"})
	wallettest.WantError(t, err, "cannot attach missing.jpg, so nothing was sent: ")
}

func TestAttachmentsOfADraft(t *testing.T) {
	const png = "\x89PNG\r\n\x1a\n"
	got, err := readDraft(t.Context(), new(""), []string{wallettest.WriteFile(t, "photo.txt", png), wallettest.WriteFile(t, "café.txt", "hi")})
	want := []didcrypt.Attachment{
		{Filename: "photo.txt", MediaType: "image/png", Content: []byte(png)},
		{Filename: "café.txt", MediaType: "text/plain", Content: []byte("hi")},
	}
	if err != nil || !reflect.DeepEqual(got.attachments, want) {
		t.Errorf("attachments = %+v, %v; want %+v", got.attachments, err, want)
	}
}

func TestLimitsOfADraft(t *testing.T) {
	almostFull, twoBytes := wallettest.WriteFile(t, "large", strings.Repeat("x", maxDraftBytes-1)), wallettest.WriteFile(t, "small", "xx")
	for _, tt := range []struct {
		name, text, stdin string
		files             []string
		err               string
	}{
		{"exactly the limit", "x", "", []string{almostFull}, ""},
		{"the text counts", "xx", "", []string{almostFull}, "too large"},
		{"standard input counts", "-", "xx", []string{almostFull}, "too large"},
		{"the files count together", "", "", []string{almostFull, twoBytes}, "too large"},
		{"a folder", "x", "", []string{t.TempDir()}, "is a folder"},
		{"a missing file", "x", "", []string{twoBytes + ".missing"}, "small.missing"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			setStdin(t, tt.stdin)
			_, err := readDraft(t.Context(), &tt.text, tt.files)
			wallettest.WantError(t, err, tt.err)
		})
	}
}

func TestOnlyTheSameMessageCountsAsARetry(t *testing.T) {
	const ann = "did:web:ann.example"
	bob := did.Party{ID: "did:web:bob.example"}
	other, _ := wallettest.SavedIdentity(t, "https://relay.example")
	rekeyed := did.Party{ID: bob.ID, Agreement: []did.AgreementKey{{Key: other.AgreementKey().PublicKey()}}}
	message := func(text, name, content string) draft {
		return draft{text: text, attachments: []didcrypt.Attachment{{Filename: name, Content: []byte(content)}}}
	}
	first := message("hi", "a", "b").fingerprint().digest(ann, bob)
	for _, tt := range []struct {
		name  string
		draft draft
		from  did.ID
		to    did.Party
		want  bool
	}{
		{"the same", message("hi", "a", "b"), ann, bob, true},
		{"another text", message("ho", "a", "b"), ann, bob, false},
		{"another file name", message("hi", "c", "b"), ann, bob, false},
		{"another file content", message("hi", "a", "c"), ann, bob, false},
		{"no file", draft{text: "hi"}, ann, bob, false},
		{"in a thread", draft{thread: "1", text: "hi", attachments: message("hi", "a", "b").attachments}, ann, bob, false},
		{"anonymous", message("hi", "a", "b"), "", bob, false},
		{"another recipient", message("hi", "a", "b"), ann, did.Party{ID: ann}, false},
		{"the recipient has a new key", message("hi", "a", "b"), ann, rekeyed, false},
	} {
		same := tt.draft.fingerprint().digest(tt.from, tt.to) == first
		if same != tt.want {
			t.Errorf("%s: same digest = %v, want %v", tt.name, same, tt.want)
		}
	}
}

func TestTheDigestIsThatOfRelease381a5649(t *testing.T) {
	const want = "8605afb1b56941be2e75cff142a4c5a05f864d412e4da087b04ef752db52d82b"
	key, err := ecdh.X25519().NewPublicKey(make([]byte, 32))
	wallettest.WantError(t, err, "")
	d := draft{text: "hi", thread: "7", salt: "s", attachments: []didcrypt.Attachment{{Filename: "a", Content: []byte("b")}, {Filename: "c"}}}
	if got := outbox.ID(d.fingerprint().digest("did:x:ann", did.Party{ID: "did:x:bob", Agreement: []did.AgreementKey{{Key: key}}})); got != want {
		t.Errorf("the digest is %s, want %s", got, want)
	}
}
