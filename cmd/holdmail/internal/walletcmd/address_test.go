package walletcmd

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/contacts"
)

func TestRelaysOfAnIdentity(t *testing.T) {
	const inDID, listed = "https://did.example/didcomm", "https://listed.example"
	for _, tt := range []struct {
		name, endpoint    string
		list, want, owned []string
	}{
		{"neither an address nor a list", "", nil, nil, nil},
		{"only a list", "", []string{listed}, []string{listed}, nil},
		{"only an address", inDID, nil, []string{inDID}, []string{inDID}},
		{"the list replaces the address", inDID, []string{listed}, []string{listed}, []string{listed}},
		{"the list keeps its order", inDID, []string{listed, inDID}, []string{listed, inDID}, []string{listed, inDID}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			owner, _ := savedIdentity(t, tt.endpoint, tt.list...)
			got := relaysOf(owner)
			if !slices.Equal(got, tt.want) {
				t.Errorf("relaysOf = %q, want %q", got, tt.want)
			}
			owned := slices.DeleteFunc([]string{listed, inDID}, func(relay string) bool { return !isOwnRelay(owner, relay) })
			if !slices.Equal(owned, tt.owned) {
				t.Errorf("isOwnRelay accepts %q, want %q", owned, tt.owned)
			}
		})
	}
}

func TestOpenAddress(t *testing.T) {
	_, address := savedIdentity(t, "https://relay.example/didcomm")
	_, plain := savedIdentity(t, "")
	for _, tt := range []struct{ name, file, want string }{
		{"an address", address, ""},
		{"an identity that only signs", plain, "--replace --file " + plain},
		{"no file", filepath.Join(t.TempDir(), "missing.json"), "missing.json does not exist"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := openAddress(tt.file)
			wantError(t, err, tt.want)
		})
	}
}

func TestSetAsideKeepsAnIdentityWithItsMail(t *testing.T) {
	for _, tt := range []struct{ name, taken, want string }{
		{"the first name", "unrelated", "identity-old-1"},
		{"an earlier identity has that name", "identity-old-1.json", "identity-old-2"},
		{"earlier mail has that name", "identity-old-1.mail", "identity-old-2"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			owner, file := savedIdentity(t, "")
			folder := filepath.Dir(file)
			if err := errors.Join(os.Mkdir(mailOf(file), 0o700), os.WriteFile(filepath.Join(folder, tt.taken), nil, 0o600)); err != nil {
				t.Fatal(err)
			}
			if err := replaceIdentity(newIdentity(t), file); err != nil {
				t.Fatal(err)
			}
			aside := filepath.Join(folder, tt.want)
			moved, err := identity.Open(aside + ".json")
			if err != nil || moved.DID() != owner.DID() {
				t.Errorf("%s.json is not the identity: %v", tt.want, err)
			}
			if !paths.IsTaken(aside+".mail") || paths.IsTaken(mailOf(file)) {
				t.Errorf("the identity and its mail have not both moved to %s", tt.want)
			}
		})
	}
}

func TestSetAsideLeavesOtherFilesAlone(t *testing.T) {
	file := writeFile(t, "notes.json", "{}")
	wantError(t, replaceIdentity(newIdentity(t), file), "sets aside only an identity")
	if !paths.IsTaken(file) {
		t.Error("the file was moved")
	}
}

func TestRecipientOfSend(t *testing.T) {
	ann := contacts.Contact{Name: "Ann Lee", DID: "did:web:ann.example", Private: true}
	list := writeFile(t, "contacts", ann.String()+"\n")
	damaged := writeFile(t, "contacts", "ann\n")
	for _, tt := range []struct {
		name, file, to string
		want           contacts.Contact
		err            string
	}{
		{"a name in another case", list, "ann lee", ann, ""},
		{"the DID of a contact", list, " did:web:ann.example\n", ann, ""},
		{"the DID of a stranger", list, "did:web:bob.example", contacts.Contact{DID: "did:web:bob.example"}, ""},
		{"an unknown name", list, "bob", contacts.Contact{}, "neither a DID nor a contact"},
		{"a key id", list, "did:web:ann.example#key", contacts.Contact{}, "is not a DID"},
		{"a DID needs no contacts", damaged, "did:web:bob.example", contacts.Contact{DID: "did:web:bob.example"}, ""},
		{"a name needs the contacts", damaged, "ann", contacts.Contact{}, "line 1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := Send{To: tt.to}
			s.Contacts = tt.file
			got, err := s.recipient()
			wantError(t, err, tt.err)
			if got != tt.want {
				t.Errorf("recipient = %+v, want %+v", got, tt.want)
			}
		})
	}
}
