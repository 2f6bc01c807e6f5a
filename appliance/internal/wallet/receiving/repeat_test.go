package receiving

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"uuid"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// repeatOf returns the envelopes of a message that goes in parts after its whole envelope may have arrived.
func (r *reader) repeatOf(whole string) []string {
	parts, file := r.upload()
	m := didcrypt.Basic("", r.DID(), "look", r.now)
	m.Attachments = []didcrypt.Attachment{file}
	letter, _, err := didcrypt.Encrypt(m, nil, partyOf(r.t, r.Identity), []byte(whole))
	must(r.t, err)
	return append(parts, string(letter))
}

func TestARepeatGoesWithItsPartsIfTheOwnerHasTheOriginal(t *testing.T) {
	for name, tt := range map[string]struct {
		before func(t *testing.T, r *reader, relay *flakyRelay, whole string)
		want   string
	}{
		"in one fetch": {func(_ *testing.T, _ *reader, relay *flakyRelay, whole string) { relay.deposit(whole) }, "#1"},
		"new":          {func(_ *testing.T, r *reader, _ *flakyRelay, whole string) { r.save(whole) }, "#1"},
		"shown":        {func(t *testing.T, r *reader, _ *flakyRelay, whole string) { r.save(whole); r.read(t, "") }, ""},
		"while another read prints": {func(_ *testing.T, r *reader, _ *flakyRelay, whole string) {
			r.saveAsMessages(1, whole)
		}, ""},
		"deleted": {func(t *testing.T, r *reader, _ *flakyRelay, whole string) {
			r.save(whole)
			r.read(t, "")
			r.delete(t, 1)
		}, ""},
		"damaged": {func(t *testing.T, r *reader, _ *flakyRelay, whole string) {
			r.save(whole)
			r.read(t, "")
			must(t, os.WriteFile(r.files("seen/*")[0], []byte("damaged"), 0o600))
		}, "#2 " + scan},
		"missing": {func(*testing.T, *reader, *flakyRelay, string) {}, "#1 " + scan},
	} {
		t.Run(name, func(t *testing.T) {
			r, relay := readerAtRelay(t, 100)
			whole := r.text("look")
			tt.before(t, r, relay, whole)
			relay.deposit(r.repeatOf(whole)...)
			stdout, said := r.fetch(t, "--json")
			if got, left := filesIn(t, stdout), len(relay.state().mail); got != tt.want || left > 0 {
				t.Errorf("read gives %q and leaves %d messages, want %q and none", got, left, tt.want)
			}
			wantCount(t, said, "parts", 0)
			r.wantNames(t, "parts/*", 0)
			r.wantNames(t, "repeats/*", 0)
		})
	}
}

func TestARepeatIsDroppedIfItsOriginalComesBeforeItIsShown(t *testing.T) {
	r := newReader(t)
	whole := r.text("look")
	r.save(append(r.repeatOf(whole), whole)...) // as from two relays
	r.wantFiles(t, "", "#1")
	r.wantNames(t, "parts/*", 0)
}

// shipment is one envelope of a message, with its parts.
type shipment struct {
	parts  []string
	letter string
}

func (s shipment) all() []string { return append(slices.Clone(s.parts), s.letter) }

// ship seals m with a scan, in the form 'w' for whole, 'r' for raw parts or 'p' for other parts. from may be nil, and earlier "".
func (r *reader) ship(from *identity.Identity, m didcrypt.Message, content string, form rune, earlier string) (s shipment) {
	file := didcrypt.Attachment{Filename: "scan.pdf", Content: []byte(content)}
	switch form {
	case 'r':
		s.parts, file = wallettest.InRawParts(r.t, r.DID(), file.Filename, file.Content, 5)
	case 'p':
		s.parts, file = wallettest.InParts(r.t, r.DID(), file.Filename, file.Content, 5)
	}
	var secret *didcrypt.Secret
	if from != nil {
		m.From = string(from.DID())
		secret = &didcrypt.Secret{KeyID: m.From + did.AddressKey, Key: from.AgreementKey()}
	}
	var named []byte
	if earlier != "" {
		named = []byte(earlier)
	}
	m.Attachments = []didcrypt.Attachment{file}
	letter, _, err := didcrypt.Encrypt(m, secret, partyOf(r.t, r.Identity), named)
	must(r.t, err)
	s.letter = string(letter)
	return s
}

// chain returns one message in each of the forms. Each repeats the one before it.
func (r *reader) chain(from *identity.Identity, forms string) map[rune]shipment {
	m, all, earlier := didcrypt.Basic("", r.DID(), "look", r.now), map[rune]shipment{}, ""
	for _, form := range forms {
		all[form] = r.ship(from, m, scan, form, earlier)
		earlier = all[form].letter
	}
	return all
}

func TestAMessageIsShownOnceWhicheverOfItsEnvelopesCome(t *testing.T) {
	for forms, orders := range map[string]string{"wrp": "w r p wr rw wp pw rp pr wrp wpr rwp rpw pwr prw rr rwr rpr", "rp": "rp pr"} {
		for order := range strings.FieldsSeq(orders) {
			for _, way := range []string{"in one fetch", "in separate fetches", "with deletion"} {
				t.Run(fmt.Sprintf("%s of %s %s", order, forms, way), func(t *testing.T) {
					r := newReader(t)
					var from *identity.Identity
					if way == "in separate fetches" {
						from = r.meet("ben")
					}
					chain, want := r.chain(from, forms), "#1 "+scan
					for i, form := range order {
						r.save(chain[form].all()...)
						if way == "in one fetch" && i < len(order)-1 {
							continue
						}
						r.wantFiles(t, "", want)
						if way == "with deletion" && i == 0 {
							r.delete(t, 1)
						}
						want = ""
					}
					r.wantNames(t, "parts/*", 0)
					r.wantNames(t, "repeats/*", 0)
				})
			}
		}
	}
}

func TestAnEnvelopeIsNotDroppedForOneThatLacksAPart(t *testing.T) {
	for _, tt := range []struct{ forms, order string }{{"wrp", "rw"}, {"wrp", "rp"}, {"rp", "rp"}, {"rp", "pr"}} {
		for _, deletes := range []bool{false, true} {
			t.Run(fmt.Sprint(tt, deletes), func(t *testing.T) {
				r := newReader(t)
				chain := r.chain(nil, tt.forms)
				r.save(chain[rune(tt.order[0])].all()[1:]...)
				r.wantFiles(t, "", "#1 "+oneMissing)
				if deletes {
					r.delete(t, 1)
				}
				r.save(chain[rune(tt.order[1])].all()...)
				r.wantFiles(t, "", "#2 "+scan)
			})
		}
	}
}

func TestAnEnvelopeIsNotDroppedForADamagedOne(t *testing.T) {
	for _, tt := range []struct {
		forms, order string
		deletes      bool
	}{{"wr", "rw", false}, {"wr", "rw", true}, {"rp", "pr", false}, {"rp", "pr", true}, {"rp", "rp", false}, {"rp", "rp", true}, {"wrp", "pr", false}, {"wrp", "rp", true}} {
		for _, pattern := range []string{"seen/*", "senders/*.parts/*-*"} {
			t.Run(fmt.Sprint(tt, pattern), func(t *testing.T) {
				r := newReader(t)
				chain := r.chain(nil, tt.forms)
				r.save(chain[rune(tt.order[0])].all()...)
				r.wantFiles(t, "", "#1 "+scan)
				must(t, os.WriteFile(r.files(pattern)[0], []byte("damaged"), 0o600))
				if tt.deletes {
					r.delete(t, 1)
				}
				r.save(chain[rune(tt.order[1])].all()...)
				r.wantFiles(t, "", "#2 "+scan)
			})
		}
	}
}

// A full disk may keep Delete from writing its note, and release 12 writes none.
func TestAnEnvelopeIsNotDroppedForOneThatWasDeletedWithoutANote(t *testing.T) {
	for _, order := range []string{"wr", "rw"} {
		r := newReader(t)
		chain := r.chain(nil, "wr")
		r.save(chain[rune(order[0])].all()...)
		r.wantFiles(t, "", "#1 "+scan)
		r.delete(t, 1)
		must(t, os.Remove(r.files("deleted-whole")[0]))
		r.save(chain[rune(order[1])].all()...)
		r.wantFiles(t, "", "#2 "+scan)
	}
}

func TestAnOriginalIsDroppedForARepeatWhosePartsCameLate(t *testing.T) {
	r := newReader(t)
	chain := r.chain(nil, "wr")
	r.save(chain['r'].all()[1:]...)
	r.wantFiles(t, "", "#1 "+oneMissing)
	r.save(chain['r'].parts[0])
	r.wantFiles(t, "", "#1 "+scan)
	r.delete(t, 1)
	r.save(chain['w'].letter)
	r.wantFiles(t, "", "")
}

func TestAnOriginalIsDroppedIfItsRepeatIsShownDuringItsFetch(t *testing.T) {
	r := newReader(t)
	chain, slow := r.chain(nil, "wr"), inbox.Inbox(r.mail()).Store()
	must(t, slow.Save(client.Message{Envelope: r.text("first"), Received: r.tick()}))
	must(t, slow.Save(client.Message{Envelope: chain['w'].letter, Received: r.tick()})) // it waits for its batch
	r.save(chain['r'].all()...)
	r.wantFiles(t, "", "#1 #2 "+scan)
	must(t, slow.Sync())
	r.wantFiles(t, "", "")
}

func TestAForgedRepeatSuppressesNoEnvelopeOfTheMessageThatItNames(t *testing.T) {
	for name, tt := range map[string]struct {
		id       string // of both messages, unless it is ""
		isProved bool
		forge    func(*didcrypt.Message)
		content  string
		victims  string
	}{
		"another id":       {forge: func(m *didcrypt.Message) { m.ID = uuid.NewV4().String() }, victims: "wp"},
		"an id to guess":   {id: "1", victims: "wp"},
		"a claimed sender": {isProved: true, victims: "wp"},
		"another text":     {forge: func(m *didcrypt.Message) { m.Body = []byte(`{"content":"no"}`) }, victims: "wp"},
		"another thread":   {forge: func(m *didcrypt.Message) { m.Thread = "other" }, victims: "wp"},
		"a shorter file":   {content: scan[1:], victims: "wp"},
		"another file":     {content: strings.ToUpper(scan), victims: "w"},
	} {
		for _, form := range tt.victims {
			t.Run(fmt.Sprintf("%s %c", name, form), func(t *testing.T) {
				r := newReader(t)
				m := didcrypt.Basic("", r.DID(), "look", r.now)
				m.ID = cmp.Or(tt.id, m.ID)
				var from *identity.Identity
				if tt.isProved {
					from = r.meet("ben")
					m.From = string(from.DID())
				}
				victim, forged := r.ship(from, m, scan, 'w', ""), m
				if tt.forge != nil {
					tt.forge(&forged)
				}
				r.save(r.ship(nil, forged, cmp.Or(tt.content, scan), 'r', victim.letter).all()...)
				r.wantFiles(t, "", "#1 "+cmp.Or(tt.content, scan))
				if form == 'p' {
					victim = r.ship(from, m, scan, form, victim.letter)
				}
				r.save(victim.all()...)
				r.wantFiles(t, "", "#2 "+scan)
			})
		}
	}
}

func TestARepeatSuppressesNoOtherMessage(t *testing.T) {
	r := newReader(t)
	whole := r.text("another text")
	r.save(r.repeatOf(whole)...)
	r.wantFiles(t, "", "#1 "+scan)
	r.save(whole)
	r.wantFiles(t, "", "#2")
}
