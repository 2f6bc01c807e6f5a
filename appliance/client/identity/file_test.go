package identity_test

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/storage/durable"

	"github.com/holdmail/holdmail/appliance/client/identity"
)

func create(t testing.TB) (path string, who *identity.Identity) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "me.json")
	who = newIdentity(t)
	if err := who.Save(path); err != nil {
		t.Fatal(err)
	}
	return path, who
}

func TestOpenReadsWhatSaveWrote(t *testing.T) {
	path, who := create(t)
	stat, err := os.Stat(path)
	if err != nil || durable.Perm(stat) != 0o600 {
		t.Errorf("mode = %v, %v; want 0600", stat.Mode(), err)
	}
	back, err := identity.Open(path)
	if err != nil || back.DID() != who.DID() || back.Sign("c") != who.Sign("c") {
		t.Errorf("Open = %v, %v; want the identity that was created", back, err)
	}
}

func TestFileFormat(t *testing.T) {
	path, who := create(t)
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var got struct {
		DID           string
		PrivateKeyJwk map[string]string
	}
	if err := json.Unmarshal(b, &got); err != nil {
		t.Fatal(err)
	}
	key := got.PrivateKeyJwk
	if got.DID != string(who.DID()) || key["kty"] != "EC" || key["crv"] != "secp256k1" || len(key) != 5 {
		t.Errorf("the file is %s", b)
	}
	for _, number := range []string{"x", "y", "d"} {
		if len(key[number]) != 43 {
			t.Errorf("%s has %d characters, want 43: 32 bytes in base64url", number, len(key[number]))
		}
	}
}

func TestSaveDoesNotReplaceAFile(t *testing.T) {
	path, who := create(t)
	if err := newIdentity(t).Save(path); !errors.Is(err, fs.ErrExist) {
		t.Errorf("Save again: %v, want fs.ErrExist", err)
	}
	if back, err := identity.Open(path); err != nil || back.DID() != who.DID() {
		t.Errorf("the first identity is %v, %v", back, err)
	}
}

func TestOpenRejectsInvalidFiles(t *testing.T) {
	const (
		// The private key 1: its point is the generator (SEC 2 §2.4.1).
		one    = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAE"
		oneDID = "did:key:zQ3shVc2UkAfJCdc1TR8E66J85h48P43r93q8jGPkPpjF9Ef9"
		order  = "_____________________rqu3OavSKA7v9JejNA2QUE" // of the curve: n
	)
	good := `{"did":"` + oneDID + `","privateKeyJwk":{"kty":"EC","crv":"secp256k1","d":"` + one + `"}}`
	path := filepath.Join(t.TempDir(), "me.json")
	open := func(text string) error {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := identity.Open(path)
		return err
	}
	if err := open(good); err != nil {
		t.Fatalf("the good one: %v", err)
	}
	for _, tt := range []struct{ name, text, says string }{
		{"nothing", "", "want JSON"},
		{"another curve", strings.Replace(good, "secp256k1", "P-256", 1), "does not belong to the DID"},
		{"an unsupported curve", strings.Replace(good, "secp256k1", "P-384", 1), "secp256k1, P-256 or Ed25519"},
		{"another DID", strings.Replace(good, oneDID, string(newIdentity(t).DID()), 1), "does not belong to the DID"},
		{"no DID", strings.Replace(good, oneDID, "", 1), "not a bare DID"},
		{"the key id of another DID", strings.Replace(good, `"did"`, `"kid":"did:cid:ann#key-1","did"`, 1), "kid does not begin with did"},
		{"a short key", strings.Replace(good, one, one[:40], 1), "32 bytes"},
		{"no key", strings.Replace(good, one, "", 1), "no d"},
		{"zero", strings.Replace(good, one, one[:42]+"A", 1), "not a number of this curve"},
		{"the order", strings.Replace(good, one, order, 1), "not a number of this curve"},
		{"too much", good + strings.Repeat(" ", 1<<20), "not an identity file"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if err := open(tt.text); err == nil || !strings.Contains(err.Error(), tt.says) {
				t.Errorf("Open: %v, want it to say %q", err, tt.says)
			}
		})
	}
	if _, err := identity.Open(t.TempDir()); err == nil {
		t.Error("a folder was taken")
	}
}
