//go:build slow

package e2e

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

const (
	libraryText = "Grüße 🙂\nsecond line"
	libraryFile = "\x00\xfb\xff\xfe not text"
)

// libraryExchange is a user of holdmail and a wallet of a library, with mailboxes at one relay.
type libraryExchange struct {
	*library
	relay       *relay
	home        *homeComputer
	user, other string // the DIDs of the user and of the wallet
}

// packing is one way in which a library writes a message, and what "holdmail read" must say of its sender.
type packing struct {
	name         string
	options      extra
	anonymous    bool
	proved, weak bool
}

func TestLibrariesExchangeMessagesWithSendAndRead(t *testing.T) {
	t.Parallel()
	anoncrypt, authcrypt := packing{name: "anoncrypt", anonymous: true}, packing{name: "authcrypt", proved: true}
	for name, packings := range map[string][]packing{
		"didcomm-node": {
			anoncrypt, authcrypt,
			{name: "anoncrypt with A256GCM", options: extra{"enc_alg_anon": "A256gcmEcdhEsA256kw"}, anonymous: true},
			{name: "anoncrypt with A256CBC-HS512", options: extra{"enc_alg_anon": "A256cbcHs512EcdhEsA256kw"}, anonymous: true},
			{name: "hidden sender", options: extra{"protect_sender": true}, proved: true},
			{name: "signed and hidden", options: extra{"protect_sender": true, "sign": true}, proved: true},
		},
		"identus": {anoncrypt, authcrypt},
		"veramo": {
			anoncrypt,
			{name: "authcrypt", weak: true},
			{name: "anoncrypt with XC20P", options: extra{"enc": "XC20P"}, anonymous: true},
			{name: "anoncrypt with A256CBC-HS512", options: extra{"enc": "A256CBC-HS512"}, anonymous: true},
			{name: "authcrypt with XC20P", options: extra{"enc": "XC20P"}, weak: true},
			{name: "authcrypt with A256CBC-HS512", options: extra{"enc": "A256CBC-HS512"}, weak: true},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := libraryExchange{library: startLibrary(t, name), relay: startRelay(t), home: &homeComputer{Dir: t.TempDir()}}
			x.user = regexp.MustCompile(`did:peer:\S+`).FindString(x.home.run(t, "identity", "new", "--relay", x.relay.URL))
			x.other = x.create(t, x.relay.URL+"/didcomm")
			for _, p := range packings {
				t.Run("read "+p.name, func(t *testing.T) { x.testRead(t, p) })
			}
			t.Run("send anoncrypt", func(t *testing.T) {
				x.send(t, x.other, true)
				x.wantMessage(t, x.fetchOne(t, x.relay, x.other), true)
			})
			anonymous := name == "veramo"
			t.Run("send authcrypt", func(t *testing.T) {
				x.send(t, x.other, false)
				envelope := x.fetchOne(t, x.relay, x.other)
				if !anonymous {
					x.wantMessage(t, envelope, false)
				} else if x.try(t, extra{"open": envelope}).Error == "" {
					t.Error("Veramo opens standard authcrypt: the manual must no longer ask for --anonymous")
				}
			})
			t.Run("open a part and its message", x.testParts)
			t.Run("send through mediators", func(t *testing.T) { x.testForwards(t, anonymous) })
		})
	}
}

// Like Archon's wallet, the library puts a key id into the envelope as it finds it in the document.
func TestLibrariesCanUseTheRelayToLookUpAnAddress(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	x := libraryExchange{library: startLibrary(t, "didcomm-node"), relay: startRelay(t, "HOLDMAIL_NODE_URL="+n.URL), home: &homeComputer{Dir: t.TempDir()}}
	x.do(t, extra{"node": x.relay.URL})
	x.user = regexp.MustCompile(`did:peer:\S+`).FindString(x.home.run(t, "identity", "new", "--relay", x.relay.URL))
	x.other = x.create(t, x.relay.URL+"/didcomm")

	x.testRead(t, packing{proved: true})
	x.testRead(t, packing{options: extra{"sign": true}, proved: true})
	x.send(t, x.other, false)
	x.wantMessage(t, x.fetchOne(t, x.relay, x.other), false)
	if got := n.seen(); got != nil {
		t.Errorf("the node got %q, want no call", got)
	}
}

// didcomm-node refuses a message with a from_prior that does not verify, and reports one that does.
func TestALibraryAndHoldmailTellEachOtherOfNewAddresses(t *testing.T) {
	t.Parallel()
	x := libraryExchange{library: startLibrary(t, "didcomm-node"), relay: startRelay(t), home: &homeComputer{Dir: t.TempDir()}}
	address := regexp.MustCompile(`did:peer:\S+`)
	x.user = address.FindString(x.home.run(t, "identity", "new", "--relay", x.relay.URL))
	x.other = x.create(t, x.relay.URL+"/didcomm")
	x.home.run(t, "contact", "add", "lea", x.other)

	moved := x.create(t, x.relay.URL+"/didcomm")
	x.do(t, extra{"send": extra{"from": moved, "to": x.user, "text": "I have moved", "options": extra{"prior": x.other}}})
	printed, err := x.home.holdmail(binary, "read").CombinedOutput()
	if want := "holdmail contact add --replace lea " + moved; err != nil || !strings.Contains(string(printed), want) {
		t.Fatalf("read: %v, and it prints\n%s\nwant %s", err, printed, want)
	}
	x.home.run(t, "contact", "add", "--replace", "lea", "1")
	var asked struct{ ID string }
	if err := json.Unmarshal([]byte(x.home.run(t, "read", "1", "--json")), &asked); err != nil || asked.ID == "" {
		t.Fatalf("the message has the id %q, %v", asked.ID, err)
	}
	x.home.run(t, "reply", "1", "Noted")
	if got := x.do(t, extra{"open": x.fetchOne(t, x.relay, moved)}); got.Message.Thid != asked.ID || got.Prior.Iss != "" {
		t.Errorf("the library opened %+v, want the thread %s and no from_prior", got, asked.ID)
	}

	next := address.FindString(x.home.run(t, "identity", "new", "--relay", x.relay.URL, "--replace"))
	wantPrior := func(iss, sub string, command ...string) {
		t.Helper()
		x.home.run(t, command...)
		got := x.do(t, extra{"open": x.fetchOne(t, x.relay, moved)})
		if got.Prior.Iss != iss || got.Prior.Sub != sub || got.Message.From != next || got.Message.Body.Content == "" {
			t.Errorf("after %q the library opened %+v, want a text from %s, and a rotation from %q to %q", command, got, next, iss, sub)
		}
	}
	wantPrior(x.user, next, "identity", "announce", "lea")
	wantPrior(x.user, next, "send", "lea", "Did you see it?")
	x.do(t, extra{"send": extra{"from": moved, "to": next, "text": "I did"}})
	x.home.run(t, "read")
	wantPrior("", "", "send", "lea", "Good")
}

// testRead lets the library post a message to the endpoint in the user's DID.
func (x libraryExchange) testRead(t *testing.T, p packing) {
	file := extra{"name": "a.bin", "content": base64.StdEncoding.EncodeToString([]byte(libraryFile))}
	task, sender := extra{"to": x.user, "text": libraryText, "file": file, "options": p.options}, ""
	if !p.anonymous {
		task["from"], sender = x.other, x.other
	}
	x.do(t, extra{"send": task})
	var got struct {
		Proved, Weak        bool
		From, Claimed, Text string
		Created             time.Time
		Attachments         []struct{ Name, Path string }
	}
	line := x.home.run(t, "read", "--json")
	if err := json.Unmarshal([]byte(line), &got); err != nil || got.Text != libraryText || len(got.Attachments) != 1 {
		t.Fatalf("read printed %s, want one message with the text and a file: %v", line, err)
	}
	if got.Proved != p.proved || got.Weak != p.weak || got.From+got.Claimed != sender || got.Created.IsZero() {
		t.Errorf("read printed %s, want a time, and the sender %q with proved %t and weak %t", line, sender, p.proved, p.weak)
	}
	if saved, err := os.ReadFile(got.Attachments[0].Path); err != nil || string(saved) != libraryFile || got.Attachments[0].Name != "a.bin" {
		t.Errorf("the attachment %+v has %q, %v", got.Attachments[0], saved, err)
	}
}

// testForwards writes to wallets behind mediators, for which the library opens each forward.
func (x libraryExchange) testForwards(t *testing.T, anonymous bool) {
	first, second := x.other, x.create(t, x.relay.URL+"/didcomm")
	for to, mediators := range map[string][]string{
		x.create(t, first):                          {first},
		x.create(t, x.relay.URL+"/didcomm", second): {second},
		x.create(t, first, second):                  {first, second},
	} {
		x.send(t, to, anonymous)
		envelope := x.fetchOne(t, x.relay, mediators[0])
		for _, next := range append(mediators[1:], to) {
			m := x.do(t, extra{"open": envelope}).Message
			if m.Type != "https://didcomm.org/routing/2.0/forward" || m.Body.Next != next || len(m.Attachments) != 1 {
				t.Fatalf("a mediator got %+v, want a forward to %s", m, next)
			}
			envelope = string(m.Attachments[0].Data.JSON)
		}
		x.wantMessage(t, envelope, anonymous)
	}
}

// testParts lets the library open what the wallet writes for a large file.
func (x libraryExchange) testParts(t *testing.T) {
	to, errParty := did.ID(x.other).Party()
	part, errPart := didcrypt.SealPart("b.bin", 1, 1, []byte(libraryFile), to)
	link := didcrypt.PartLink{Digest: sha256.Sum256(part), Bytes: int64(len(libraryFile))}.String()
	m := didcrypt.Basic("", to.ID, libraryText, time.Now())
	m.Attachments = []didcrypt.Attachment{{Filename: "b.bin", Links: []string{link}}}
	letter, err := didcrypt.Anoncrypt(m, to)
	if err := errors.Join(errParty, errPart, err); err != nil {
		t.Fatal(err)
	}
	encode := base64.RawURLEncoding.EncodeToString
	if got := x.do(t, extra{"open": string(part)}).Message.Attachments; len(got) != 1 || got[0].Filename != "b.bin.001" || got[0].Data.Base64 != encode([]byte(libraryFile)) {
		t.Errorf("the part has the attachments %+v, want the piece as b.bin.001", got)
	}
	hash := sha256.Sum256([]byte(link))
	if got := x.do(t, extra{"open": string(letter)}).Message.Attachments; len(got) != 1 || !slices.Equal(got[0].Data.Links, []string{link}) || got[0].Data.Hash != encode(hash[:]) {
		t.Errorf("the message has the attachments %+v, want the link and its hash", got)
	}
}

func (x libraryExchange) send(t *testing.T, to string, anonymous bool) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "b.bin")
	if err := os.WriteFile(file, []byte(libraryFile), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{"send", to, libraryText, "--attach", file}
	if anonymous {
		args = append(args, "--anonymous")
	}
	x.home.run(t, args...)
}

// wantMessage lets the library open what send has written.
func (x libraryExchange) wantMessage(t *testing.T, envelope string, anonymous bool) {
	t.Helper()
	got, from := x.do(t, extra{"open": envelope}), x.user
	if anonymous {
		from = ""
	}
	m := got.Message
	if m.Body.Content != libraryText || m.From != from || got.Authenticated != nil && *got.Authenticated == anonymous || len(m.Attachments) != 1 {
		t.Fatalf("the library opened %+v, want the text and a file from %q", got, from)
	}
	if a := m.Attachments[0]; a.Filename != "b.bin" || a.Data.Base64 != base64.RawURLEncoding.EncodeToString([]byte(libraryFile)) {
		t.Errorf("the attachment is %+v", a)
	}
}
