package sendcmd

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/contacts"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
)

func TestRecipientOfSend(t *testing.T) {
	ann := contacts.Contact{Name: "Ann Lee", DID: "did:web:ann.example", Private: true}
	list := wallettest.WriteFile(t, "contacts", ann.String()+"\n")
	damaged := wallettest.WriteFile(t, "contacts", "ann\n")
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
			wallettest.WantError(t, err, tt.err)
			if got != tt.want {
				t.Errorf("recipient = %+v, want %+v", got, tt.want)
			}
		})
	}
}

func TestCommandLinesOfSend(t *testing.T) {
	for _, tt := range []struct{ line, want string }{
		{"send ann hi --retry 24h --via relay.example", ""},
		{"send ann hi --retry 25h", "--retry"},
		{"send ann hi --via 0.0.0.0:4236", "--via: that is a listen address"},
		{"send ann hi --socks 9050", "--socks"},
		{"send ann hi --gatekeeper localhost:4224", "--gatekeeper"},
	} {
		t.Run(tt.line, func(t *testing.T) {
			_, err := wallettest.Parse[struct {
				Send Send `cmd:""`
			}](t, tt.line)
			wallettest.WantError(t, err, tt.want)
		})
	}
}

func TestTheAdviceForAMissingEndpointFitsTheDID(t *testing.T) {
	for id, want := range map[did.ID]string{
		"did:key:z6Mk":        "holdmail identity new",
		"did:peer:2.Ez6LS":    "holdmail identity new",
		"did:cid:ann":         "Archon's wallet",
		"did:web:ann.example": "did.json",
		"did:foo:ann":         "the document of the DID",
	} {
		wallettest.WantError(t, checkRoutes(did.Party{ID: id}), want)
	}
}
