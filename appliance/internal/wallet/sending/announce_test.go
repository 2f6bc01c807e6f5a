package sending

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// moveTo replaces the user's identity, and returns the old one.
func (u user) moveTo(t *testing.T, endpoint string) wallet.OldIdentity {
	next := wallettest.NewAddress(t, endpoint)
	wallettest.Printed(t, func() error { return wallet.ReplaceIdentity(next, u.Identity) })
	return wallet.AsidesOf(u.Identity)[0]
}

// announce runs the command with the user's flags, and returns its standard error.
func (u user) announce(t *testing.T, a Announcement) (said string, err error) {
	a.DeliveryFlags = u.DeliveryFlags
	_, said = wallettest.Printed(t, func() error { err = a.Send(t.Context()); return nil })
	return said, err
}

func (u user) mustAnnounce(t *testing.T, a Announcement, wantSaid string) {
	t.Helper()
	if said, err := u.announce(t, a); err != nil || !strings.Contains(said, wantSaid) {
		t.Fatalf("announce has said %q, with the error %v; want %q and no error", said, err, wantSaid)
	}
}

// wantHeader sends a letter, and fails the test unless it has this from_prior.
func (u user) wantHeader(t *testing.T, to string, f *friend, want string) {
	t.Helper()
	wallettest.WantError(t, run(t, Send{to, new("hi"), u.LetterFlags}), "")
	if got := f.take(t, 1)[0].FromPrior; got != want {
		t.Errorf("the letter to %.20s has the header %.20q, want %.20q", to, got, want)
	}
}

// wantRotation fails the test unless a message proves a move from prior to its sender.
func wantRotation(t *testing.T, m didcrypt.Message, prior did.Party) {
	t.Helper()
	r, err := didcrypt.ParseRotation(m.FromPrior)
	if err == nil {
		err = r.Verify(prior, time.Now())
	}
	if text, _ := m.Text(); err != nil || string(r.Next) != m.From || !strings.Contains(text, m.From) {
		t.Errorf("the header names %s, with the error %v, and the text is %q; want %s in both", r.Next, err, text, m.From)
	}
}

func partyOf(t *testing.T, old wallet.OldIdentity) did.Party {
	party, err := old.DID().Party()
	wallettest.WantError(t, err, "")
	return party
}

func TestLettersCarryTheHeaderUntilTheContactHasWritten(t *testing.T) {
	u := newUser(t, deadRelay)
	ben, cat := u.meet(t, "ben"), u.meet(t, "cat")
	old := u.moveTo(t, deadRelay)
	u.mustAnnounce(t, Announcement{Names: []string{"ben", "BEN"}}, "")
	m := ben.take(t, 1)[0]
	wantRotation(t, m, partyOf(t, old))

	u.wantHeader(t, "ben", ben, m.FromPrior)
	u.wantHeader(t, string(ben.DID()), ben, m.FromPrior)
	u.wantHeader(t, "cat", cat, "")
	anonymous := u
	anonymous.Anonymous = true
	anonymous.wantHeader(t, "ben", ben, "")

	u.receive(t, ben, "forged", "", false)
	u.receive(t, cat, "of another", "", true)
	ben = u.meet(t, "ben")
	u.wantHeader(t, "ben", ben, m.FromPrior)
	u.receive(t, ben, "from his new DID", "", true)
	u.wantHeader(t, "ben", ben, "")

	u.mustAnnounce(t, Announcement{Names: []string{"cat"}}, "")
	if got := cat.take(t, 1)[0].FromPrior; got != m.FromPrior {
		t.Errorf("the second announcement has the header %q, want %q", got, m.FromPrior)
	}
	u.wantHeader(t, "cat", cat, "")
}

func TestADamagedHeaderStopsNoLetter(t *testing.T) {
	u := newUser(t, deadRelay)
	ben := u.meet(t, "ben")
	wallettest.WantError(t, sent.AnnouncementsOf(u.self(t).DID(), wallet.MailOf(u.Identity)).Tell(ben.DID(), "damaged"), "")
	wallettest.WantSaid(t, u.send(t, "ben", "hi"), "is damaged: delete it, and announce the address again")
	ben.take(t, 1)
}

// addOtherMail adds enough messages after the first one for a search to save its position.
func addOtherMail(t *testing.T, mail inbox.Inbox) {
	for number := 2; number <= minSearchedMessages+1; number++ {
		wallettest.WantError(t, os.WriteFile(filepath.Join(string(mail), "seen", fmt.Sprintf("%06d-%s", number, uuid.New())), nil, 0o600), "")
	}
}

func TestASendFindsAnAnswerThatWasPutBackAfterItsSearch(t *testing.T) {
	u := newUser(t, deadRelay)
	ben := u.meet(t, "ben")
	u.moveTo(t, deadRelay)
	u.mustAnnounce(t, Announcement{Names: []string{"ben"}}, "")
	header := ben.take(t, 1)[0].FromPrior
	mail, _ := u.Inbox()
	u.receive(t, ben, "the answer", "", true)
	entries, err := mail.Seen()
	wallettest.WantError(t, err, "")
	backup := filepath.Join(t.TempDir(), "backup")
	wallettest.WantError(t, os.Rename(entries[0].Path, backup), "")
	addOtherMail(t, mail)
	u.wantHeader(t, "ben", ben, header)

	wallettest.WantError(t, os.Rename(backup, entries[0].Path), "")
	u.wantHeader(t, "ben", ben, "")
}

func TestASearchReturnsToAnAnswerThatCouldNotBeOpened(t *testing.T) {
	const ben = did.ID("did:web:ben.example")
	u := newUser(t, deadRelay)
	self, key := u.self(t), wallet.SecretsOf(newFriend(t).Identity)[0]
	key.KeyID = string(ben) + "#key"
	to, err := self.DID().Party()
	wallettest.WantError(t, err, "")
	envelope, err := didcrypt.Authcrypt(didcrypt.Basic(ben, to.ID, "hello", time.Now()), key, to)
	mail, _ := u.Inbox()
	store := mail.Store()
	wallettest.WantError(t, cmp.Or(err, store.Save(client.Message{Envelope: string(envelope)}), store.Sync()), "")
	var answer inbox.Entry
	wallettest.WantError(t, mail.ShowNew(t.Context(), func(e inbox.Entry) error { answer = e; return nil }), "")
	addOtherMail(t, mail)
	wallettest.WantError(t, sent.AnnouncementsOf(self.DID(), string(mail)).Tell(ben, "a.b.c"), "")
	wantWritten := func(want bool) {
		t.Helper()
		got, err := correspondence{owner: self, folders: []string{string(mail)}}.hasWritten(t.Context(), contacts.Contact{DID: ben})
		if got != want || err != nil {
			t.Errorf("the contact has written: %t, with the error %v; want %t", got, err, want)
		}
	}

	wantWritten(false)
	keys := []did.AgreementKey{{ID: key.KeyID, Curve: did.X25519, Key: key.Key.PublicKey()}}
	wallettest.WantError(t, mail.KeepSender(answer, did.Party{ID: ben, Agreement: keys}), "")
	wantWritten(true)
}

func TestASendSearchesOnlyTheMailThatHasComeSinceTheLastSearch(t *testing.T) {
	u := newUser(t, deadRelay)
	ben, cat, dan := u.meet(t, "ben"), u.meet(t, "cat"), u.meet(t, "dan")
	u.moveTo(t, deadRelay)
	u.mustAnnounce(t, Announcement{Names: []string{"ben", "cat", "dan"}}, "")
	header := ben.take(t, 1)[0].FromPrior
	cat.take(t, 1)
	dan.take(t, 1)
	mail, _ := u.Inbox()
	catsNext := newFriend(t)
	u.receive(t, catsNext, "before her DID is known", "", true)
	addOtherMail(t, mail)
	for name, f := range map[string]*friend{"ben": ben, "cat": cat, "dan": dan} {
		u.wantHeader(t, name, f, header)
	}

	u.receive(t, dan, "the next number", "", true)
	u.wantHeader(t, "dan", dan, "")

	wallettest.WantError(t, contacts.Replace(u.Contacts, contacts.Contact{Name: "cat", DID: catsNext.DID(), Private: true}), "")
	u.wantHeader(t, "cat", catsNext, "")

	// Only a search that begins again could find a letter in the place of an earlier one.
	u.receive(t, ben, "moved back", "", true)
	entries, err := mail.Seen()
	wallettest.WantError(t, err, "")
	wallettest.WantError(t, os.Rename(entries[len(entries)-1].Path, entries[minSearchedMessages-1].Path), "")
	u.wantHeader(t, "ben", ben, header)

	notes, _ := filepath.Glob(filepath.Join(string(mail), "announced", "searched-*"))
	for _, note := range notes {
		wallettest.WantError(t, os.Truncate(note, 0), "") // a power cut may do this
	}
	u.wantHeader(t, "ben", ben, "")
}

func TestAllMeansTheContactsInTheOldMail(t *testing.T) {
	for _, mail := range []string{"", t.TempDir()} {
		u := newUser(t, deadRelay)
		u.Mail = mail
		writer, reader, moved := u.meet(t, "writer"), u.meet(t, "reader"), u.meet(t, "moved")
		claimed, anonymous, refused := u.meet(t, "claimed"), u.meet(t, "anonymous"), u.meet(t, "refused")
		u.receive(t, writer, "1", "", true)
		u.receive(t, claimed, "2", "", false)
		u.receive(t, moved, "3", "", true)
		moved = u.meet(t, "moved")
		u.wantHeader(t, "reader", reader, "")
		hidden := u
		hidden.Anonymous = true
		hidden.wantHeader(t, "anonymous", anonymous, "")
		refused.answer.Store(closed)
		wallettest.WantError(t, run(t, Send{"refused", new("hi"), u.LetterFlags}), "owners")
		refused.answer.Store(stored)
		u.moveTo(t, deadRelay)
		u.receive(t, claimed, "to the new identity", "", true)

		u.mustAnnounce(t, Announcement{All: true}, "only if you name them: claimed anonymous refused\n")
		for f, count := range map[*friend]int{writer: 1, reader: 1, moved: 1, claimed: 0, anonymous: 0, refused: 0} {
			f.take(t, count)
		}
	}
}

func TestOneRecipientThatFailsHoldsUpNoOther(t *testing.T) {
	u := newUser(t, deadRelay)
	ben, cat, dan := u.meet(t, "ben"), u.meet(t, "cat"), u.meet(t, "dan")
	old := u.moveTo(t, deadRelay)
	_, err := u.announce(t, Announcement{Names: []string{"cat", "nobody"}})
	wallettest.WantError(t, err, "not a contact")
	cat.take(t, 0)

	ben.answer.Store(relayOff)
	_, err = u.announce(t, Announcement{Names: []string{"ben", "cat"}})
	wallettest.WantTemporary(t, err, true)
	cat.take(t, 1)
	dan.answer.Store(closed)
	said, err := u.announce(t, Announcement{Names: []string{"dan", "ben"}})
	wallettest.WantSaid(t, said, "warning: dan: ")
	wallettest.WantSaid(t, said, "warning: ben: ")
	wallettest.WantError(t, err, "has not reached dan, ben")
	wallettest.WantTemporary(t, err, false)

	ben.answer.Store(stored)
	wallettest.Printed(t, func() error { NewRetrier(u.CorrespondentFlags).RetryAll(t.Context(), false); return nil })
	wantRotation(t, ben.take(t, 1)[0], partyOf(t, old))
}

func TestASecondMoveNeedsAChoice(t *testing.T) {
	u := newUser(t, deadRelay)
	ben := u.meet(t, "ben")
	names := []string{"ben"}
	_, err := u.announce(t, Announcement{Names: names})
	wallettest.WantError(t, err, "no identity was set aside")
	first := u.moveTo(t, deadRelay)
	u.mustAnnounce(t, Announcement{Names: names}, "")
	ben.take(t, 1)
	second := u.moveTo(t, deadRelay)
	u.wantHeader(t, "ben", ben, "")

	_, err = u.announce(t, Announcement{Names: names})
	wallettest.WantError(t, err, "several identities")
	wallettest.WantSaid(t, AnnounceCommand(u.Identity, "", ""), " --from "+terminal.ShellWord(second.File))
	_, err = u.announce(t, Announcement{Names: names, From: u.Identity})
	wallettest.WantError(t, err, "the present identity")
	u.mustAnnounce(t, Announcement{Names: names, From: second.File}, "may still have the address before it")
	wantRotation(t, ben.take(t, 1)[0], partyOf(t, second))

	between := u
	between.Identity = second.File
	between.receive(t, ben, "1", "", true)
	u.mustAnnounce(t, Announcement{Names: names, From: first.File}, "has written to a later address")
	m := ben.take(t, 1)[0]
	wantRotation(t, m, partyOf(t, first))
	u.wantHeader(t, "ben", ben, m.FromPrior)
}

func TestAMoveBetweenAnOnionAndAPublicAddressNeedsNames(t *testing.T) {
	for from, to := range map[string]string{onionEndpoint: "https://relay.example/didcomm", "https://relay.example/didcomm": onionEndpoint} {
		u := newUser(t, from)
		ben := u.meet(t, "ben")
		u.receive(t, ben, "1", "", true)
		u.moveTo(t, to)
		_, err := u.announce(t, Announcement{All: true})
		wallettest.WantError(t, err, "--all is refused")
		u.mustAnnounce(t, Announcement{Names: []string{"ben"}}, "will know both")
		ben.take(t, 1)
	}
}

func TestAnIdentityThatOnlySignsCanAnnounce(t *testing.T) {
	u := newUser(t, "")
	ben := u.meet(t, "ben")
	old := u.moveTo(t, deadRelay)
	_, err := u.announce(t, Announcement{All: true})
	wallettest.WantError(t, err, "no contact appears")
	u.mustAnnounce(t, Announcement{Names: []string{"ben"}}, "")
	wantRotation(t, ben.take(t, 1)[0], partyOf(t, old))
}

func TestAnOldDIDAtANodeIsLookedUpOnce(t *testing.T) {
	const (
		id = "did:cid:bagaaierapdpgxbtqcebmv5vvwrbjgctbg3cwsazw2kjnsaf6hrwhkqeezhna"
		// The private key is 1, so the public key is the generator of secp256k1.
		document = `{"didDocument":{"id":"` + id + `","authentication":["#key-1"],"verificationMethod":[{"id":"#key-1","controller":"` + id + `",` +
			`"type":"EcdsaSecp256k1VerificationKey2019","publicKeyJwk":{"kty":"EC","crv":"secp256k1",` +
			`"x":"eb5mfvncu6xVoGKVzocLBwKb_NstzijZWfKBWxb4F5g","y":"SDradyajxGVdpPv8DhEIqP0XtEimhVQZnEfQj_sQ1Lg"}}]}}`
	)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, document) }))
	defer node.Close()
	old, err := identity.Import(id, []byte(strings.Repeat("0", 63)+"1"), identity.Position{})
	wallettest.WantError(t, err, "")
	u := newUser(t, deadRelay)
	ben := u.meet(t, "ben")
	a := Announcement{Names: []string{"ben"}, From: u.Identity + ".old"}
	wallettest.WantError(t, old.Save(a.From), "")

	u.Gatekeeper = "http://" + porttest.Closed(t)
	_, err = u.announce(t, a)
	wallettest.WantTemporary(t, err, true)
	u.Gatekeeper = node.URL
	u.mustAnnounce(t, a, "")
	prior, err := newLetterSender(t.Context(), outbox.Options{Gatekeeper: node.URL}, nil, notice.Print).lookup(id)
	wallettest.WantError(t, err, "")
	wantRotation(t, ben.take(t, 1)[0], prior)
	node.Close()
	u.mustAnnounce(t, a, "")
}
