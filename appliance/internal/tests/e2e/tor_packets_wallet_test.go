//go:build slow

package e2e

import (
	"encoding/base64"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

// walletFeatures returns the commands of an identity with an onion address.
func walletFeatures() []feature {
	const otherPort = "127.0.0.1:9999"
	return []feature{
		{"send", callsInternet, sendWith()},
		{"send --anonymous", callsInternet, sendWith("--anonymous")},
		{"send --via", callsInternet, sendVia},
		{"send to a did:web", callsInternet, sendTo("web")},
		{"send to a did:cid", callsInternet, sendTo("cid", "--gatekeeper", outsideGatekeeper)},
		{"send finds Tor at 9050", callsInternet, sendFinds("127.0.0.1:9050")},
		{"send finds Tor at 9150", callsInternet, sendFinds("127.0.0.1:9150")},
		{"send finds Tor by the setting", callsInternet, sendFinds(otherPort, "ARCHON_DIDCOMM_TOR_PROXY="+otherPort)},
		{"send finds Tor by the environment", callsOnion, sendFinds(otherPort, "HTTPS_PROXY=socks5h://"+otherPort)},
		{"send finds Tor by --socks", callsOnion, sendBySocks},
		{"read --look-up", callsInternet, readLookUp},
		{"read from a did:cid", callsInternet, readFromArchon},
		{"read at the onion address", callsOnion, readAtOnion},
		{"read at a public relay", callsInternet, readAtPublicRelay},
		{"deposit, fetch and remove at a public relay", callsInternet, envelopesAtPublicRelay},
		{"policy at a public relay", callsInternet, policyAtPublicRelay},
		{"deliver --via a public relay", callsInternet, deliverViaPublicRelay},
		{"identity and contacts", callsNobody, identityAndContacts},
	}
}

// writes sends a letter. During an outage the letter must wait, and a later read must send it.
func (h *household) writes(t testing.TB, from *penPal, to string, flags ...string) {
	t.Helper()
	send := append([]string{"send", to, "Hello"}, flags...)
	if h.state != torStopped {
		from.must(t, send...)
	}
	h.duringOutage(t, func() {
		const remedy = "HOLDMAIL_HIDE_IP=off"
		_, stderr, code := outcomeOf(t, from.command(append(send, "--retry", "0")...))
		if code != 75 || !strings.Contains(stderr, remedy) {
			t.Errorf("without Tor, send exits with %d and says %q; want 75 and %q", code, stderr, remedy)
		}
		outcomeOf(t, from.command("read")) // tries the outbox
		if listed := from.must(t, "outbox"); !strings.Contains(listed, "waiting") {
			t.Errorf("without Tor, the outbox lists %q, want a letter that waits", listed)
		}
	})
	if h.state == torStopped {
		from.must(t, "read")
	}
}

func sendWith(flags ...string) func(*testing.T, *household) {
	return func(t *testing.T, h *household) {
		h.start(t)
		bob := h.outside.newFriend(t)
		h.writes(t, h.newOwner(t), string(bob.DID), flags...)
		bob.reads(t, "Hello")
	}
}

func sendVia(t *testing.T, h *household) { sendWith("--via", h.onion)(t, h) }

func sendTo(method string, flags ...string) func(*testing.T, *household) {
	return func(t *testing.T, h *household) {
		h.start(t)
		bob := newWallet(t)
		bob.DID, _ = h.outside.newCorrespondent(t, method, bob)
		h.writes(t, h.newOwner(t), bob.DID, flags...)
		h.outside.friend.awaitMessages(t, bob, 1)
	}
}

// newCorrespondent publishes a DID with a mailbox at the friend's relay, for which w signs. It returns the key of its letters.
func (o *outside) newCorrespondent(t testing.TB, method string, w wallet) (id string, key didcrypt.Secret) {
	t.Helper()
	point, text := w.key.PubKey().SerializeUncompressed(), base64.RawURLEncoding.EncodeToString
	signing := jsonText(extra{"kty": "EC", "crv": "secp256k1", "x": text(point[1:33]), "y": text(point[33:])})
	key = o.newFriend(t).secret(t)
	id = o.newDID(method, func(id string) string {
		key.KeyID = id + "#x"
		return documentOf(did.ID(id), json.RawMessage(signing), key, friendsRelay+"/didcomm")
	})
	return id, key
}

// moveTor gives Tor another port.
func (h *household) moveTor(t testing.TB, address string) {
	t.Helper()
	h.tor.stop()
	h.tor.address = address
	h.tor.start(t)
}

// newTraveller returns an owner whose commands reach the relay only through Tor.
func (h *household) newTraveller(t testing.TB, env ...string) *penPal {
	t.Helper()
	h.start(t)
	h.awaitOnion(t)
	return h.newUser(t, env...).at(t, h.onion)
}

func sendFinds(tor string, env ...string) func(*testing.T, *household) {
	return func(t *testing.T, h *household) {
		h.moveTor(t, tor)
		bob := h.outside.newFriend(t)
		h.writes(t, h.newTraveller(t, env...), string(bob.DID))
		bob.reads(t, "Hello")
	}
}

func sendBySocks(t *testing.T, h *household) {
	h.moveTor(t, "127.0.0.1:9999")
	bob := h.outside.newFriend(t)
	h.runs(t, h.newUser(t).at(t, h.onion), "send", string(bob.DID), "Hello", "--socks", h.tor.address, "--retry", "0", "--no-outbox")
	bob.reads(t, "Hello")
}

// depositLetter leaves a letter for a person at a relay. It is anonymous unless from has a key.
func depositLetter(t testing.TB, r *relay, to *penPal, sender string, from didcrypt.Secret) {
	t.Helper()
	party, err := to.DID.Party()
	if err != nil {
		t.Fatal(err)
	}
	m := didcrypt.Basic(did.ID(sender), to.DID, "Hello", time.Now())
	packed, err := didcrypt.Anoncrypt(m, party)
	if from.Key != nil {
		packed, err = didcrypt.Authcrypt(m, from, party)
	}
	if err != nil {
		t.Fatal(err)
	}
	mustDeposit(t, r, packed)
}

func readLookUp(t *testing.T, h *household) {
	r, ann := h.start(t), h.newOwner(t)
	bob, key := h.outside.newCorrespondent(t, "web", newWallet(t))
	depositLetter(t, r, ann, bob, key)
	ann.reads(t, "?")
	h.duringOutage(t, func() { ann.reads(t, "?", "--look-up", "1") })
	ann.reads(t, "Hello", "--look-up", "1")
}

func readFromArchon(t *testing.T, h *household) {
	r, ann := h.start(t), h.newOwner(t)
	bob, key := h.outside.newCorrespondent(t, "cid", newWallet(t))
	depositLetter(t, r, ann, bob, key)
	h.duringOutage(t, func() { outcomeOf(t, ann.command("read", "--gatekeeper", outsideGatekeeper)) })
	if l := ann.reads(t, "Hello", "--all", "--look-up", "--gatekeeper", outsideGatekeeper)[0]; string(l.From) != bob {
		t.Errorf("the sender is %q, want %q", l.From, bob)
	}
}

func (h *household) wantRead(t testing.TB, p *penPal) {
	t.Helper()
	if got := h.runs(t, p, "read"); !strings.Contains(got, "Hello") {
		t.Errorf("read prints %q, want the letter", got)
	}
}

func readAtOnion(t *testing.T, h *household) {
	ann := h.newTraveller(t)
	depositLetter(t, h.relay, ann, "", didcrypt.Secret{})
	h.wantRead(t, ann)
}

func readAtPublicRelay(t *testing.T, h *household) {
	ann := h.newUser(t).at(t, h.onion)
	ann.must(t, "identity", "relays", friendsRelay+"/didcomm")
	depositLetter(t, h.outside.friend, ann, "", didcrypt.Secret{})
	h.wantRead(t, ann)
}

// envelopeFile returns the path of a new envelope for a wallet, and its text.
func envelopeFile(t testing.TB, to wallet) (path, packed string) {
	t.Helper()
	path, packed = filepath.Join(t.TempDir(), "envelope"), string(envelope(2000, "x", to))
	if err := os.WriteFile(path, []byte(packed), 0o600); err != nil {
		t.Fatal(err)
	}
	return path, packed
}

func envelopesAtPublicRelay(t *testing.T, h *household) {
	ann := h.newUser(t).at(t, h.onion)
	file, _ := envelopeFile(t, wallet{DID: string(ann.DID)})
	id := strings.TrimSpace(h.runs(t, ann, "deposit", friendsRelay, "--file", file))
	for _, args := range [][]string{{"fetch", friendsRelay, "--keep"}, {"mailbox", "show", friendsRelay}} {
		if got := h.runs(t, ann, args...); id == "" || !strings.Contains(got, id) {
			t.Errorf("%q prints %.200q, want the id %q", args, got, id)
		}
	}
	h.runs(t, ann, "remove", friendsRelay, "--all")
	if got := ann.must(t, "fetch", friendsRelay); got != "" {
		t.Errorf("after remove, fetch prints %.200q", got)
	}
}

func policyAtPublicRelay(t *testing.T, h *household) {
	ann := h.newUser(t).at(t, h.onion)
	h.runs(t, ann, "policy", "refuse", "--tag", "ads", "--relay", friendsRelay+"/didcomm")
	if got := h.runs(t, ann, "policy", "show", "--relay", friendsRelay+"/didcomm"); !strings.Contains(got, "ads") {
		t.Errorf("policy show prints %q, want the rule", got)
	}
}

func deliverViaPublicRelay(t *testing.T, h *household) {
	bob := newWallet(t)
	file, packed := envelopeFile(t, bob)
	h.runs(t, h.newUser(t).at(t, h.onion), "deliver", friendsRelay+"/didcomm", "--via", friendsRelay, "--file", file)
	wantMail(t, h.outside.friend, bob, packed)
}

func identityAndContacts(t *testing.T, h *household) {
	use := func() {
		ann, second := h.newUser(t).at(t, h.onion), h.newUser(t)
		ann.must(t, "identity", "relays", "http://"+h.onion+"/didcomm", friendsRelay+"/didcomm")
		ann.must(t, "contact", "add", "bob", "did:web:web.example:bob")
		second.must(t, "identity", "import", ann.path("identity.json"))
		if got := strings.TrimSpace(second.must(t, "identity", "show")); got != string(ann.DID) {
			t.Errorf("the imported identity is %q, want %q", got, ann.DID)
		}
	}
	h.duringOutage(t, use)
	use()
}
