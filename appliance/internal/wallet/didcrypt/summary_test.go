package didcrypt

import (
	"bytes"
	"crypto/ecdh"
	"reflect"
	"testing"
	"time"
)

func TestASummaryOpensOnlyWithItsSecretAndEnvelope(t *testing.T) {
	secret := func(keyID string, seed byte) Secret {
		key, err := ecdh.X25519().NewPrivateKey(bytes.Repeat([]byte{seed}, 32))
		if err != nil {
			t.Fatal(err)
		}
		return Secret{keyID, key}
	}
	with := func(content []byte, created time.Time) Opened {
		return Opened{Sender: "did:x:ben", Proof: Weak, Message: Message{ID: "1", Type: BasicType, From: "did:x:ben", To: []string{"did:x:ann"},
			Thread: "2", FromPrior: "a.b.c", Created: created, Body: []byte("{ \"content\": \"harbour \xff\" }"),
			Attachments: []Attachment{{Filename: "harbour.jpg", Content: content, Links: []string{"https://example.org"}}}}}
	}
	ann, today := secret("did:x:ann#1", 1), time.Unix(1_800_000_000, 0).UTC()
	for created, kept := range map[time.Time]time.Time{today: today, today.AddDate(50_000, 0, 0): {}} {
		whole := with([]byte("photo"), created)
		sealed, err := SealSummary(whole, ann, "id")
		if err != nil || bytes.Contains(sealed, []byte("harbour")) || whole.Message.Attachments[0].Content == nil {
			t.Fatalf("sealed %q, %v; the original is now %+v", sealed, err, whole)
		}
		if got, err := OpenSummary(sealed, ann, "id"); err != nil || !reflect.DeepEqual(got, with(nil, kept)) {
			t.Errorf("got %+v, %v; want %+v", got, err, with(nil, kept))
		}
		for name, tt := range map[string]struct {
			sealed []byte
			secret Secret
			id     string
		}{
			"another envelope": {sealed, ann, "other"},
			"another key":      {sealed, secret(ann.KeyID, 2), "id"},
			"another DID":      {sealed, secret("did:x:cy#1", 1), "id"},
			"a cut file":       {sealed[:len(sealed)-1], ann, "id"},
			"an empty file":    {nil, ann, "id"},
		} {
			if _, err := OpenSummary(tt.sealed, tt.secret, tt.id); err == nil {
				t.Errorf("it opens with %s", name)
			}
		}
	}
}
