package wallet

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestSetAsideKeepsAnIdentityWithItsMail(t *testing.T) {
	for _, tt := range []struct{ name, taken, want string }{
		{"the first name", "unrelated", "identity-old-1"},
		{"an earlier identity has that name", "identity-old-1.json", "identity-old-2"},
		{"earlier mail has that name", "identity-old-1.mail", "identity-old-2"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			owner, file := wallettest.SavedIdentity(t, "")
			folder := filepath.Dir(file)
			if err := errors.Join(os.Mkdir(MailOf(file), 0o700), os.WriteFile(filepath.Join(folder, tt.taken), nil, 0o600)); err != nil {
				t.Fatal(err)
			}
			if err := ReplaceIdentity(wallettest.NewIdentity(t), file); err != nil {
				t.Fatal(err)
			}
			aside := filepath.Join(folder, tt.want)
			moved, err := identity.Open(aside + ".json")
			if err != nil || moved.DID() != owner.DID() {
				t.Errorf("%s.json is not the identity: %v", tt.want, err)
			}
			if !paths.IsTaken(aside+".mail") || paths.IsTaken(MailOf(file)) {
				t.Errorf("the identity and its mail have not both moved to %s", tt.want)
			}
		})
	}
}

func TestSetAsideLeavesOtherFilesAlone(t *testing.T) {
	file := wallettest.WriteFile(t, "notes.json", "{}")
	wallettest.WantError(t, ReplaceIdentity(wallettest.NewIdentity(t), file), "sets aside only an identity")
	if !paths.IsTaken(file) {
		t.Error("the file was moved")
	}
}

func TestReplaceWaitsForAReadThatUsesTheFolder(t *testing.T) {
	_, file := wallettest.SavedIdentity(t, "")
	wallettest.WantError(t, os.Mkdir(MailOf(file), 0o700), "")
	unlock := ShareMail(MailOf(file))
	_, err := lockMail(MailOf(file), 0)
	wallettest.WantError(t, err, "a read is still")
	unlock()
	wallettest.WantError(t, ReplaceIdentity(wallettest.NewIdentity(t), file), "")
}

func TestAsidesAreFoundByTheirNames(t *testing.T) {
	_, file := wallettest.SavedIdentity(t, "")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"identity-old-2.json", "identity-old-10.json", "identity-old-03.json", "other-old-1.json", "identity-old-2-old-1.json"} {
		wallettest.WantError(t, os.WriteFile(filepath.Join(filepath.Dir(file), name), text, 0o600), "")
	}
	wallettest.WantError(t, os.WriteFile(asideName(file, 4), []byte("damaged"), 0o600), "")
	var got []string
	for _, old := range AsidesOf(file) {
		got = append(got, old.File)
	}
	if want := []string{asideName(file, 10), asideName(file, 2)}; !slices.Equal(got, want) {
		t.Errorf("found %v, want %v", got, want)
	}
}
