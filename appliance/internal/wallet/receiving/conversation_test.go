package receiving

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func withFile(m *didcrypt.Message) {
	m.Attachments = []didcrypt.Attachment{{Filename: "menu.txt", Content: []byte("soup")}}
}

func TestAConversationHasBothSidesInOrder(t *testing.T) {
	r := newReader(t)
	ann, cat := r.meet("ann"), r.meet("cat")
	r.get(ann, "a", func(m *didcrypt.Message) { m.Created = time.Now().AddDate(1, 0, 0) })
	r.write(ann.DID(), sent.Copy{Text: "b"}, sent.Sent)
	r.get(cat, "from-cat")
	r.write(cat.DID(), sent.Copy{Text: "to-cat"}, sent.Sent)
	r.get(ann, "c")
	r.get(nil, "anonymous")
	r.wantTexts(t, "", "a from-cat c anonymous")
	r.get(ann, "d")
	r.write(ann.DID(), sent.Copy{Text: "e"}, sent.GivenUp)

	r.wantTexts(t, "ANN --last 2", "c d e")
	r.wantTexts(t, "ann --last 2", "d e")
	r.wantTexts(t, "ann --last 9", "a b c d e")
	r.wantTexts(t, string(ann.DID()), "a b c d e")
	r.wantTexts(t, "--all", "a from-cat c anonymous d")
	stdout, _ := r.read(t, "ann")
	wantCount(t, stdout, "Your message\nTo: ann\n", 2)
	wantCount(t, stdout, "State: ", 1)
	wantCount(t, stdout, "State: given up (it may not have arrived", 1)
	want := []jsonLine{{Direction: "received", Contact: "ann", Text: "d"}, {Direction: "sent", State: "given up", Text: "e"}}
	if got := r.readJSON(t, "ann --last 2"); !slices.Equal(got, want) {
		t.Errorf("JSON = %+v, want %+v", got, want)
	}
}

func TestAnEmptyConversationSaysSo(t *testing.T) {
	r := newReader(t)
	r.meet("ann")
	wallettest.WantSaid(t, r.wantTexts(t, "ann", ""), "no messages from or to ann")
}

func TestAnAnswerFollowsItsLetterWhateverTheClocksSay(t *testing.T) {
	r := newReader(t)
	ann := r.meet("ann")
	r.get(ann, "b", func(m *didcrypt.Message) { m.Thread = "mine" })
	r.write(ann.DID(), sent.Copy{ID: "mine", Text: "a"}, sent.Sent)
	r.write(ann.DID(), sent.Copy{Thread: "hers", Text: "d"}, sent.Sent)
	r.get(ann, "c", func(m *didcrypt.Message) { m.ID = "hers" })
	r.wantTexts(t, "ann", "a b c d")
}

func TestOtherMessagesStayNew(t *testing.T) {
	r := newReader(t)
	ann, cat := r.meet("ann"), r.meet("cat")
	r.get(cat, "from-cat", withFile)
	r.get(nil, "forged", withFile, func(m *didcrypt.Message) { m.From = string(ann.DID()) })
	r.get(ann, "from-ann")
	said := r.wantTexts(t, "ann", "from-ann")
	wantCount(t, said, "2 other messages are new", 1)
	wantCount(t, said, "a new message may be from ann, but is left out because its sender is not proved", 1)
	if saved, _ := filepath.Glob(filepath.Join(r.mail(), "files", "*")); len(saved) > 0 {
		t.Errorf("read ann has saved %q", saved)
	}
	stdout, _ := r.read(t, "")
	wantCount(t, stdout, "menu.txt (4 bytes)", 2)
	said = r.wantTexts(t, "ann", "from-ann")
	wantCount(t, said, "other message", 0)
	wantCount(t, said, "message 3 may be from ann", 1)
}

func TestAConversationOpensNoEarlierEnvelopeOfOthers(t *testing.T) {
	r := newReader(t)
	ann, cat := r.meet("ann"), r.meet("cat")
	r.get(cat, "from-cat")
	r.get(ann, "from-ann")
	r.get(nil, "anonymous")
	r.read(t, "")
	v := conversationOf(t, r, "ann")
	earlier, _, err := v.listEarlier()
	must(t, err)
	if len(earlier) != 2 || earlier[0].Number != 2 {
		t.Errorf("the entries to open are %+v, want the numbers 2 and 3", earlier)
	}
}

func TestTheLastMessageOpensNoEarlierEnvelope(t *testing.T) {
	r := newReader(t)
	ann := r.meet("ann")
	long := func(m *didcrypt.Message) { // Opening such an envelope leaves a summary.
		m.Attachments = []didcrypt.Attachment{{Filename: "scan", Content: make([]byte, 100_000)}}
	}
	r.get(ann, "a", long)
	r.read(t, "")
	r.write(ann.DID(), sent.Copy{Text: "b"}, sent.Sent)
	folder := inbox.Inbox(r.mail())
	seen, err := folder.Seen()
	must(t, err)
	for _, tt := range []struct {
		last, texts string
		opens       bool
	}{{"1", "b", false}, {"2", "a b", true}} {
		r.wantTexts(t, "ann --last "+tt.last, tt.texts)
		if _, err := os.Stat(folder.Caches().SummaryFile(seen[0])); (err == nil) != tt.opens {
			t.Errorf("--last %s has opened the earlier envelope: %t, want %t", tt.last, err == nil, tt.opens)
		}
	}
}

func conversationOf(t *testing.T, r *reader, name string) *conversation {
	flags := r.command(t, name+" --offline")
	p, err := findPartner(flags.CorrespondentFlags, name)
	must(t, err)
	folder, err := flags.Inbox()
	must(t, err)
	c := flags.newCollector(t.Context(), r.Identity, folder)
	t.Cleanup(c.senders.close)
	return flags.newConversation(t.Context(), c, plainScreen{}, p)
}

func TestEachPassOfFollowPrintsWhatHasHappenedSince(t *testing.T) {
	r := newReader(t)
	ann, cat, moved := r.meet("ann"), r.meet("cat"), wallettest.NewAddress(t, "https://new.example")
	v := conversationOf(t, r, "ann")
	pass := func(want string, others int) {
		t.Helper()
		stdout, said := wallettest.Printed(t, func() error { return v.follow(t.Context()) })
		if got := textsIn(stdout); got != want {
			t.Errorf("a pass prints %q, want %q", got, want)
		}
		wantCount(t, said, "1 other message is new", others)
	}
	r.get(ann, "a")
	r.get(cat, "from-cat")
	pass("a", 1)
	pass("", 0)
	r.write(ann.DID(), sent.Copy{Text: "b"}, sent.Sent)
	r.get(ann, "c")
	r.wantTexts(t, "", "from-cat c") // Another read is first.
	pass("b c", 0)
	r.get(moved, "d")
	pass("", 1)
	r.replace("ann", moved.DID())
	pass("d", 0)
}

func TestFollowFetchesBeforeItPrintsAConversation(t *testing.T) {
	r := newReader(t)
	ann := r.meet("ann")
	waiting := client.Message{ID: "1", Envelope: string(r.seal(ann, "a")), Received: r.tick()}
	r.write(ann.DID(), sent.Copy{Text: "b"}, sent.Sent)
	relay, _ := pagelessRelay(t, func(int64) []client.Message { return []client.Message{waiting} })
	stdout, _ := wallettest.Printed(t, func() error {
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		ended := make(chan error)
		flags := r.command(t, "ann --follow --relay "+relay.URL())
		go func() { ended <- flags.print(ctx) }()
		for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
			if text, _ := os.ReadFile(os.Stdout.Name()); len(textsIn(string(text))) >= len("a b") {
				stop()
			}
		}
		return <-ended
	})
	if got := textsIn(stdout); got != "a b" {
		t.Errorf("the texts are %q, want a b", got)
	}
}

func TestAConversationGetsTheLettersThatHaveWaitedForANode(t *testing.T) {
	const annsDID = "did:cid:ann"
	r, keys := newReader(t), wallettest.NewAddress(t, "https://old.example")
	must(t, contacts.Add(r.contacts, contacts.Contact{Name: "ann", DID: annsDID}))
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"didDocument":{"id":"%s","keyAgreement":["%[1]s#key-1"],"verificationMethod":[{"id":"%[1]s#key-1",
			"type":"JsonWebKey2020","publicKeyJwk":{"kty":"OKP","crv":"X25519","x":%q}}]}}`,
			annsDID, base64.RawURLEncoding.EncodeToString(keys.AgreementKey().PublicKey().Bytes()))
	}))
	defer node.Close()
	relay, _ := pagelessRelay(t, func(int64) []client.Message { return []client.Message{} })
	fromAnn := func(m *didcrypt.Message) { m.From = annsDID }
	r.get(keys, "a", fromAnn)
	r.wantTexts(t, "", "") // It is listed as not opened.
	r.get(keys, "b", fromAnn)
	wantCount(t, r.wantTexts(t, "ann", ""), "message 1 and 1 more may be from ann", 1)
	stdout, _ := wallettest.Printed(t, func() error {
		return r.command(t, "ann --relay "+relay.URL()+" --gatekeeper "+node.URL).print(t.Context())
	})
	if got := textsIn(stdout); got != "a b" {
		t.Errorf("with the node, the texts are %q, want a b", got)
	}
	if inbox.Inbox(r.mail()).HasNew() {
		t.Error("a plain read would print a letter again")
	}
	r.wantTexts(t, "ann", "a b")
}

func TestAnOldIdentityWithAnEarlierPartIsNamed(t *testing.T) {
	r := newReader(t)
	ann, ben := r.meet("ann"), r.meet("ben")
	r.meet("cat")
	r.get(ann, "a")
	r.write(ben.DID(), sent.Copy{Text: "b"}, sent.Sent)
	wallettest.Printed(t, func() error { return wallet.ReplaceIdentity(wallettest.NewAddress(t, "https://new.example"), r.file) })
	for name, want := range map[string]int{"ann": 1, "ben": 1, "cat": 0} {
		wantCount(t, r.wantTexts(t, name, ""), "identity-old-1.json", want)
	}
}

func TestAnEarlierPartIsFoundInTheFolderThatMailNames(t *testing.T) {
	r := newReader(t)
	r.get(r.meet("ann"), "a")
	r.write(r.meet("ben").DID(), sent.Copy{Text: "b"}, sent.Sent)
	r.meet("cat")
	mail := filepath.Join(t.TempDir(), "mail")
	must(t, os.Rename(r.mail(), mail))
	wallettest.Printed(t, func() error { return wallet.ReplaceIdentity(wallettest.NewAddress(t, "https://new.example"), r.file) })
	flags := flag("identity", filepath.Join(filepath.Dir(r.file), "identity-old-1.json")) + flag("mail", mail)
	for name, want := range map[string]int{"ann": 1, "ben": 1, "cat": 0} {
		read := r.command(t, name+" --offline")
		read.Mail = mail
		_, said := wallettest.Printed(t, func() error { return read.print(t.Context()) })
		wantCount(t, said, "holdmail read "+name+" --offline"+flags, want)
	}
}

func TestNumbersNeedTheFlagsOfTheirFolder(t *testing.T) {
	r := newReader(t)
	const notice = "these numbers belong to this mail folder"
	wantCount(t, r.wantTexts(t, "", ""), notice, 0)
	r.get(r.meet("ann"), "a")
	r.get(nil, "b")
	for _, arguments := range []string{"", "ann", "1", "--all --json"} {
		_, said := r.read(t, arguments)
		wantCount(t, said, notice, 1)
	}
	if got := (Reading{}).folderFlags(); got != "" {
		t.Errorf("the default folder needs %q", got)
	}
}

// BenchmarkTenThousandMessages compares conversations with read --all. Of the earlier messages, 100 are from ann and the
// others from cat.
func BenchmarkTenThousandMessages(b *testing.B) {
	r := newReader(b)
	ann, cat := r.meet("ann"), r.meet("cat")
	for i := range 10_000 {
		from := cat
		if i%100 == 0 {
			from = ann
		}
		r.put(filepath.Join("seen", fmt.Sprintf("%06d-%s", i+1, uuid.NewV4().String())), r.seal(from, "Lunch at noon?"))
	}
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	must(b, err)
	defer null.Close()
	for _, tt := range []struct {
		name string
		read Reading
	}{
		{"all", Reading{All: true}},
		{"100 of them", Reading{With: "ann"}},
		{"9900 of them", Reading{With: "cat"}},
		{"the last 10 of 9900", Reading{With: "cat", Last: 10}},
	} {
		b.Run(tt.name, func(b *testing.B) {
			tt.read.Offline, tt.read.MaxAnswer, tt.read.Identity, tt.read.Contacts = true, 64<<20, r.file, r.contacts
			tt.read.Notify = notice.Print
			defer func(out, errs *os.File) { os.Stdout, os.Stderr = out, errs }(os.Stdout, os.Stderr)
			os.Stdout, os.Stderr = null, null
			for b.Loop() {
				must(b, tt.read.print(b.Context()))
			}
		})
	}
}
