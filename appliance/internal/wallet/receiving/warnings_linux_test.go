package receiving

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/holdmail/holdmail/appliance/status"
)

// block puts a file in the place of a folder of the reader's mail.
func (r *reader) block(folder string) { r.put(folder, nil) }

func fromANode(m *didcrypt.Message) { m.From = "did:cid:ann" }

func TestReadPrintsItsMailAndSaysWhatItCannotReadOrSave(t *testing.T) {
	for _, tt := range []struct {
		name, texts string
		prepare     func(r *reader)
		want        []string
	}{
		{"damaged contacts", "hello", func(r *reader) {
			r.get(r.meet("ann"), "hello")
			must(r.t, os.WriteFile(r.contacts, []byte("ann\n"), 0o600))
		}, []string{"senders are shown without their names: "}},
		{"damaged former addresses", "hello", func(r *reader) {
			r.get(r.meet("ann"), "hello")
			must(r.t, os.WriteFile(r.contacts+".former", []byte("damaged\n"), 0o600))
		}, []string{"former addresses of contacts may not be recognized: "}},
		{"a sender that needs a lookup", "", func(r *reader) {
			r.get(r.meet("ann"), "hello", fromANode)
		}, []string{`for another try by "holdmail read"`}},
		{"no marks for unopened letters", "", func(r *reader) {
			r.get(r.meet("ann"), "hello", fromANode)
			r.block("unopened")
		}, []string{"messages that have not opened cannot be tried again", "message 1 is not tried again, because that cannot be saved"}},
		{"no marks for former addresses", "hello", func(r *reader) {
			r.get(r.meet("ann"), "hello")
			must(r.t, contacts.Replace(r.contacts, contacts.Contact{Name: "ann", DID: "did:web:ann.example"}))
			r.block("former")
		}, []string{"a later read cannot tell that message 1 was first read after the change of ann"}},
		{"no record of an answer", "hello", func(r *reader) {
			ann := r.meet("ann")
			r.get(ann, "hello")
			must(r.t, sent.AnnouncementsOf(r.DID(), r.mail()).Tell(ann.DID(), "a.b.c"))
			told, _ := filepath.Glob(filepath.Join(r.mail(), "announced", "to-*"))
			must(r.t, os.Mkdir(filepath.Join(filepath.Dir(told[0]), strings.Replace(filepath.Base(told[0]), "to-", "heard-", 1)), 0o700))
		}, []string{"your messages go on announcing your address to a contact who has answered"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := newReader(t)
			tt.prepare(r)
			said := r.wantTexts(t, "", tt.texts)
			for _, want := range tt.want {
				wallettest.WantSaid(t, said, want)
			}
		})
	}
}

func TestFollowSaysOnceThatItLeavesOutTheUsersOwnLetters(t *testing.T) {
	r := newReader(t)
	r.get(r.meet("ann"), "hello")
	r.block("sent")
	v := conversationOf(t, r, "ann")
	v.read.Follow = true
	_, said := wallettest.Printed(t, func() error { return v.follow(t.Context()) })
	r.get(nil, "news")
	_, again := wallettest.Printed(t, func() error { return v.follow(t.Context()) })
	wallettest.WantSaid(t, said+again, "your own messages are left out")
}

func TestReadSaysThatItCannotSaveTheLosses(t *testing.T) {
	c := collectorOf(t, wallettest.NewLossyRelay(t, &status.Losses{Expired: wallettest.LossOn(3, 2)}).URL)
	must(t, os.WriteFile(filepath.Join(string(c.inbox), "losses"), nil, 0o600))
	_, said := wallettest.Printed(t, func() error { return c.collect(t.Context(), func() error { return nil }) })
	wallettest.WantSaid(t, said, "3 messages expired")
	wallettest.WantSaid(t, said, "losses may be reported again")
}

func TestAReadBesideOneThatStillPrintsEndsWithATemporaryError(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		r := newReader(t)
		r.get(r.meet("ann"), "hello")
		other, err := pickup.OpenFolder(filepath.Join(r.mail(), "new"), io.Discard)
		must(t, err)
		for _, arguments := range []string{"--offline", "ann --offline"} {
			err := r.command(t, arguments).print(t.Context())
			wallettest.WantError(t, err, "another read is still printing")
			wallettest.WantTemporary(t, err, true)
		}
		must(t, other.Close())
		r.wantTexts(t, "", "hello")
	})
}
