package identitycmd

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

const backRelay = "https://relay.example/didcomm"

// desk is a folder with identities and their mail. Its contents are a map from the names of files to the names of owners.
type desk struct {
	folder string
	copies map[string]string // the file of each owner, in another folder
}

func ownersCopies(t *testing.T) map[string]string {
	_, ann := savedWithPhrase(t, backRelay)
	_, bob := wallettest.SavedIdentity(t, "")
	_, cat := wallettest.SavedIdentity(t, "")
	return map[string]string{"ann": ann, "bob": bob, "cat": cat}
}

func newDesk(t *testing.T, copies, contents map[string]string) desk {
	d := desk{t.TempDir(), copies}
	for name, owner := range contents {
		var err error
		if strings.HasSuffix(name, ".mail") {
			err = os.MkdirAll(filepath.Join(d.path(name), "outbox", owner), 0o700)
		} else {
			err = openIdentity(t, copies[owner]).Save(d.path(name))
		}
		wallettest.WantError(t, err, "")
	}
	return d
}

func openIdentity(t *testing.T, file string) *identity.Identity {
	t.Helper()
	opened, err := identity.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	return opened
}

// path returns the path of the file whose name is "identity" and this ending.
func (d desk) path(ending string) string { return filepath.Join(d.folder, "identity"+ending) }

func (d desk) imports(t *testing.T, i identityImport) (said string) {
	t.Helper()
	i.File = d.path(".json")
	_, said = wallettest.Printed(t, func() error { return i.Run(t.Context()) })
	return said
}

func (d desk) wantContents(t *testing.T, want map[string]string) {
	t.Helper()
	got := map[string]string{}
	entries, err := os.ReadDir(d.folder)
	wallettest.WantError(t, err, "")
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ".mail.lock") { // hidden, and only on Windows
			continue
		}
		name := strings.TrimPrefix(e.Name(), "identity")
		got[name] = d.ownerOf(t, d.path(name))
	}
	if !maps.Equal(got, want) {
		t.Errorf("the folder has %v, want %v", got, want)
	}
}

func (d desk) ownerOf(t *testing.T, path string) string {
	if letters, _ := os.ReadDir(filepath.Join(path, "outbox")); len(letters) == 1 {
		return letters[0].Name()
	}
	for owner, file := range d.copies {
		if saved, err := identity.Open(path); err == nil && saved.Includes(openIdentity(t, file)) {
			return owner
		}
	}
	return "nobody"
}

func TestEachWayToImportBringsBackTheMailAndTheRelays(t *testing.T) {
	copies := ownersCopies(t)
	ann := openIdentity(t, copies["ann"])
	phrase := wallettest.WriteFile(t, "phrase", ann.Phrase())
	for name, way := range map[string]func(desk) identityImport{
		"a copy":                  func(desk) identityImport { return identityImport{DID: copies["ann"]} },
		"the file that was aside": func(d desk) identityImport { return identityImport{DID: d.path("-old-1.json")} },
		"the phrase and a relay":  func(desk) identityImport { return identityImport{Key: phrase, Relay: new(backRelay)} },
		"the phrase and the DID":  func(desk) identityImport { return identityImport{Key: phrase, DID: string(ann.DID())} },
	} {
		t.Run(name, func(t *testing.T) {
			d := newDesk(t, copies, map[string]string{".json": "ann", ".mail": "ann"})
			relays := []string{backRelay, "https://second.example"}
			wallettest.WantError(t, identity.SetRelays(d.path(".json"), relays), "")
			d.imports(t, identityImport{DID: copies["bob"]})
			if said := d.imports(t, way(d)); !strings.Contains(said, "is back in "+d.path(".mail")) || strings.Contains(said, "stays") {
				t.Errorf("import says %q, want that the mail is back", said)
			}
			d.wantContents(t, map[string]string{".json": "ann", ".mail": "ann", "-old-2.json": "bob"})
			if got := openIdentity(t, d.path(".json")).Relays(); !slices.Equal(got, relays) {
				t.Errorf("the relays are %v, want %v", got, relays)
			}
		})
	}
}

func TestAnImportLeavesAllMailWithItsOwner(t *testing.T) {
	type files = map[string]string
	copies := ownersCopies(t)
	back := files{".json": "ann", ".mail": "ann", "-old-2.json": "bob", "-old-2.mail": "bob"}
	for _, tt := range []struct {
		name         string
		before, want files
		says         string
	}{
		{"several were set aside",
			files{".json": "cat", ".mail": "cat", "-old-1.json": "ann", "-old-1.mail": "ann", "-old-2.json": "bob", "-old-2.mail": "bob"},
			files{".json": "ann", ".mail": "ann", "-old-2.json": "bob", "-old-2.mail": "bob", "-old-3.json": "cat", "-old-3.mail": "cat"}, "is back"},
		{"a lower number is free",
			files{".json": "cat", "-old-2.json": "bob"},
			files{".json": "ann", "-old-2.json": "bob", "-old-3.json": "cat"}, "is now"},
		{"it was set aside twice, once with mail",
			files{".json": "bob", "-old-1.json": "ann", "-old-1.mail": "ann", "-old-2.json": "ann"},
			files{".json": "ann", ".mail": "ann", "-old-3.json": "bob"}, "is back"},
		{"it has mail in two folders",
			files{".json": "ann", ".mail": "ann", "-old-1.json": "ann", "-old-1.mail": "ann"},
			files{".json": "ann", ".mail": "ann", "-old-1.json": "ann", "-old-1.mail": "ann"}, "run: holdmail read --all --identity"},
		{"no identity is in place",
			files{"-old-1.json": "ann", "-old-1.mail": "ann"},
			files{".json": "ann", ".mail": "ann"}, "is back"},
		{"a removed identity has left its mail",
			files{".mail": "bob", "-old-1.json": "ann", "-old-1.mail": "ann"},
			files{".json": "ann", ".mail": "ann", "-old-2.mail": "bob"}, "pass that folder to --mail"},
		{"only its own file was lost",
			files{".mail": "ann", "-old-1.json": "bob"},
			files{".json": "ann", ".mail": "ann", "-old-1.json": "bob"}, ""},

		{"killed before the other's mail has moved",
			files{".json.new-A": "ann", ".mail": "bob", "-old-1.json": "ann", "-old-1.mail": "ann", "-old-2.json": "bob"},
			files{".json.new-A": "ann", ".json": "ann", ".mail": "ann", "-old-2.json": "bob", "-old-2.mail": "bob"}, "is back"},
		{"killed there in a first import",
			files{".json.new-A": "ann", ".mail": "bob", "-old-1.json": "bob"},
			files{".json.new-A": "ann", ".json": "ann", "-old-1.json": "bob", "-old-1.mail": "bob"}, ""},
		{"killed there, and then undone",
			files{".json.new-A": "bob", ".mail": "ann", "-old-1.json": "ann"},
			files{".json.new-A": "bob", ".json": "ann", ".mail": "ann"}, "is back"},
		{"killed before its own mail has moved",
			files{".json": "ann", "-old-1.json": "ann", "-old-1.mail": "ann", "-old-2.json": "bob", "-old-2.mail": "bob"}, back, "is back"},
		{"killed before its old file was removed",
			files{".json": "ann", ".mail": "ann", "-old-1.json": "ann", "-old-2.json": "bob", "-old-2.mail": "bob"}, back, "already"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := newDesk(t, copies, tt.before)
			if said := d.imports(t, identityImport{DID: copies["ann"]}); !strings.Contains(said, tt.says) {
				t.Errorf("import says %q, want %q", said, tt.says)
			}
			d.wantContents(t, tt.want)
		})
	}
}

func TestAnotherKeyOfTheSameDIDIsKeptWithItsMail(t *testing.T) {
	copies := ownersCopies(t)
	for owner, digit := range map[string]string{"first key": "1", "second key": "2"} {
		key, err := identity.Import("did:cid:ann", []byte(strings.Repeat(digit, 64)), identity.Position{})
		if err != nil {
			t.Fatal(err)
		}
		copies[owner] = filepath.Join(t.TempDir(), "key.json")
		wallettest.WantError(t, key.Save(copies[owner]), "")
	}
	d := newDesk(t, copies, map[string]string{"-old-1.json": "first key", "-old-1.mail": "first key"})
	d.imports(t, identityImport{DID: copies["second key"]})
	d.wantContents(t, map[string]string{".json": "second key", "-old-1.json": "first key", "-old-1.mail": "first key"})
	d.imports(t, identityImport{DID: copies["first key"]})
	d.wantContents(t, map[string]string{".json": "first key", ".mail": "first key", "-old-2.json": "second key"})
}

func TestMailBesideACopyStaysThereAndIsNamed(t *testing.T) {
	copies := ownersCopies(t)
	mail := wallet.MailOf(copies["ann"])
	wallettest.WantError(t, os.Mkdir(mail, 0o700), "")
	said := newDesk(t, copies, nil).imports(t, identityImport{DID: copies["ann"]})
	if _, err := os.Stat(mail); errors.Is(err, os.ErrNotExist) || !strings.Contains(said, "--mail "+terminal.ShellWord(mail)) {
		t.Errorf("the folder: %v; import says %q, want how to read %s", err, said, mail)
	}
}
