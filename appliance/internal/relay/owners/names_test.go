package owners

import (
	"crypto/sha256"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mr-tron/base58"

	"github.com/holdmail/holdmail/appliance/did"
)

func TestANameIsACommentAfterADID(t *testing.T) {
	for _, tt := range []struct {
		text    string
		want    did.ID
		warning string
	}{
		{"did:x:a https://n.example/t #/to/ann # my sister", "did:x:a", ""},
		{"\ufeffdid:x:a\t#/to/Ann\r\ndid:x:a #/to/ann my sister\r\n", "did:x:a", ""},
		{"#/to/ann\n* #/to/ann\n# did:x:a #/to/ann\ndid:x:a # #/to/ann\ndid:x:b https://n.example/#/to/ann", "", ""},
		{"did:x:a #/to/ann\ndid:x:b #/to/ANN\ndid:x:a #/to/ann", "", "line 2"},
		{"\ndid:x:a #/to/ann-", "", "line 2"},
		{"did:x:a #/to/ ann", "", "line 1"},
		{"did:x:a #/to/\u212aim", "", "line 1"},
		{"did:x:a #/to/" + strings.Repeat("a", 40), "", ""},
		{"did:x:a #/to/" + strings.Repeat("a", 41), "", "line 1"},
	} {
		list, err := Parse([]byte(tt.text))
		got, _ := list.Named("ann")
		warning, _, _ := strings.Cut(strings.Join(Warnings([]byte(tt.text)), ""), ":")
		if err != nil || !list.Names("did:x:a") || got != tt.want || warning != tt.warning {
			t.Errorf("%q: got the owner %q, a warning of %q, and %v; want %q and %q", tt.text, got, warning, err, tt.want, tt.warning)
		}
	}
}

func TestNamingChangesNothingElse(t *testing.T) {
	for _, tt := range []struct{ before, after, says string }{
		{"*", "*\ndid:x:a #/to/ann\n", ""},
		{"  did:x:a https://n.example/t  # my sister\n", "  did:x:a https://n.example/t #/to/ann  # my sister\n", ""},
		{"did:x:a #/to/ANN\n", "did:x:a #/to/ann\n", ""},
		{"did:x:a\ndid:x:a #/to/anna # twice\n", "did:x:a #/to/ann\ndid:x:a # twice\n", `replaces "anna"`},
		{"did:x:b #/to/ann my sister\ndid:x:c #/to/cy\n", "did:x:b # my sister\ndid:x:c #/to/cy\ndid:x:a #/to/ann\n", "moved from did:x:b"},
		{"did:x:b #/to/ann #/to/ben\n", "did:x:b # #/to/ben\ndid:x:a #/to/ann\n", "moved from did:x:b"},
	} {
		path := filepath.Join(t.TempDir(), "owners")
		if err := os.WriteFile(path, []byte(tt.before), 0o600); err != nil {
			t.Fatal(err)
		}
		changes, err := AllowNamed(path, "did:x:a", "", "Ann")
		got, _ := ReadFile(path)
		if said := strings.Join(changes, ""); err != nil || string(got) != tt.after || !strings.Contains(said, tt.says) || tt.says == "" && said != "" {
			t.Errorf("%q becomes %q, with %q and %v; want %q and %q", tt.before, got, changes, err, tt.after, tt.says)
		}
	}
}

func TestANameKeepsTheLongFormOfItsDID(t *testing.T) {
	document := "z" + base58.Encode([]byte("\x80\x04{}"))
	hash := sha256.Sum256([]byte(document))
	short := "did:peer:4z" + base58.Encode(append([]byte{0x12, 0x20}, hash[:]...))
	long, path := did.ID(short+":"+document), filepath.Join(t.TempDir(), "owners")
	errShort := Allow(path, short, "")
	_, errName := AllowNamed(path, long, "", "ann")
	err := errors.Join(errShort, errName, Allow(path, short, "https://n.example/t"))
	if got, _ := ReadFile(path); err != nil || string(got) != string(long)+" https://n.example/t #/to/ann\n" {
		t.Errorf("got %q and %v, want the long form with the URL and the name", got, err)
	}
}
