package inboxcmd

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/receiving"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/mr-tron/base58"
)

// restarted returns another command for the same mail.
func (o *owner) restarted() *owner {
	again := newOwner(o.t, func(f *receiving.FetchFlags) { *f = o.flags })
	again.Identity, again.mail, again.now = o.Identity, o.mail, o.now
	return again
}

// leftInFirstSearch returns how many envelopes a new command has still to open after the first step of a search. A step opens one.
func (o *owner) leftInFirstSearch() int {
	return wallettest.Ask[state](o.t, o.restarted().page, "state", listQuery{Search: "absent"}).Left
}

func (o *owner) shardFiles() []string {
	files, _ := filepath.Glob(filepath.Join(filepath.Dir(o.mail.Caches().ShardFile(0)), "*")) // the pattern is valid
	return files
}

// indexed returns the first words of the texts in the shards.
func (o *owner) indexed() string {
	m, err := receiving.OpenMailbox(o.t.Context(), o.flags)
	must(o.t, err)
	defer m.Close()
	var saved wordStore
	saved.load(m)
	var starts []string
	for w := range maps.Values(saved.byID) {
		starts = append(starts, strings.Fields(w.text)[0])
	}
	slices.Sort(starts)
	return strings.Join(starts, " ")
}

func TestASearchAfterARestartOpensOnlyWhatItShows(t *testing.T) {
	o := newOwner(t)
	ben := o.meet("ben")
	for i := range 10 {
		o.get(ben.key, fmt.Sprint("quince", i))
	}
	want(t, "left without an index", o.leftInFirstSearch(), 9)
	want(t, "search", o.list("quince3"), "quince3*")
	want(t, "left with an index", o.leftInFirstSearch(), 0)
	for _, path := range o.shardFiles() {
		if sealed, err := os.ReadFile(path); err != nil || bytes.Contains(sealed, []byte("quince")) {
			t.Errorf("%s has %q, %v; want no plain text", path, sealed, err)
		}
	}
}

func TestTheIndexChangesNoResult(t *testing.T) {
	searches := []string{"ben", "benno", "cat", "zoe", "key", "ü.pdf", "quince", "second line", "ben key", "type:", "later", "e"}
	for name, change := range map[string]func(*testing.T, *owner){
		"nothing":       func(*testing.T, *owner) {},
		"a new message": func(_ *testing.T, o *owner) { o.get(anonymous, "later key") },
		"another DID":   func(_ *testing.T, o *owner) { o.meet("ben") },
		"no contacts":   func(t *testing.T, o *owner) { must(t, os.Remove(o.flags.Contacts)) },
		"numbered": func(t *testing.T, o *owner) {
			must(t, o.mail.ShowNew(t.Context(), func(inbox.Entry) error { return nil }))
		},
		"a deletion":     func(_ *testing.T, o *owner) { o.change("delete", o.state("zoe").Rows[0].ID) },
		"a lost message": func(t *testing.T, o *owner) { must(t, os.Remove(o.pathOf("zoe"))) },
		"a damaged message": func(t *testing.T, o *owner) {
			must(t, os.WriteFile(o.pathOf("zoe"), []byte("junk"), 0o600))
		},
		"another name": func(t *testing.T, o *owner) {
			text, err := os.ReadFile(o.flags.Contacts)
			must(t, errors.Join(err, os.WriteFile(o.flags.Contacts, bytes.Replace(text, []byte("ben"), []byte("Benno"), 1), 0o600)))
		},
		"damaged shards": func(t *testing.T, o *owner) {
			for i, path := range o.shardFiles() {
				must(t, os.Truncate(path, int64(i*20)))
			}
		},
		"another identity": func(t *testing.T, o *owner) {
			o.flags.Mail = string(o.mail)
			_, o.flags.Identity = wallettest.SavedIdentity(t, o.relay.URL)
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOwner(t)
			o.get(o.meet("ben").key, "where is the KEY?\nsecond line")
			o.get(o.meet("cat").key, "", withBody(`{"other":1}`))
			o.get(anonymous, "", withBody(`{"content":"form","name":"Zoë"}`), withFile("u\u0308.pdf", "x"))
			o.get(anonymous, "long "+strings.Repeat("la ", maxWordBytes/3)+"quince")
			o.save("junk")
			o.send(draft{Contact: "ben", Text: "under the mat is the key"})
			want(t, "the first search", o.list("key"), "under where*")
			change(t, o)
			resultsOf := func(o *owner) (results []string) {
				for _, search := range searches {
					results = append(results, search+": "+o.list(search))
				}
				return results
			}
			with := resultsOf(o.restarted())
			must(t, os.RemoveAll(filepath.Dir(o.mail.Caches().ShardFile(0))))
			if without := resultsOf(o.restarted()); !slices.Equal(with, without) {
				t.Errorf("with the index: %q\nwithout it: %q", with, without)
			}
		})
	}
}

// pathOf returns the file of the new message that a search finds first.
func (o *owner) pathOf(search string) string {
	return filepath.Join(string(o.mail), "new", o.state(search).Rows[0].ID)
}

func TestAnotherNameIsFoundWithoutOpeningTheMailAgain(t *testing.T) {
	o := newOwner(t)
	ben := o.meet("ben")
	for range 3 {
		o.get(ben.key, "hi")
	}
	want(t, "before", o.list("ben"), "hi* hi* hi*")
	must(t, errors.Join(os.Remove(o.flags.Contacts), contacts.Replace(o.flags.Contacts, contacts.Contact{Name: "Zoë", DID: ben.DID()})))
	for search, matches := range map[string]int{"zoe": 3, "ben": 0} {
		s := wallettest.Ask[state](t, o.page, "state", listQuery{Search: search})
		want(t, search+": matches and left", [2]int{s.Matches, s.Left}, [2]int{matches, 0})
	}
}

func TestADeletedMessageLeavesTheIndex(t *testing.T) {
	o := newOwner(t)
	id := o.get(anonymous, "deleted")
	o.get(anonymous, "kept")
	o.get(anonymous, "lost")
	o.state("absent")
	want(t, "at first", o.indexed(), "deleted kept lost")
	o.restarted().change("delete", id)
	want(t, "its shard is left", paths.Exists(o.mail.Caches().ShardFile(inbox.ShardOf(id))), false)
	must(t, os.Remove(o.pathOf("lost")))
	o.state("absent")
	want(t, "after the next search", o.indexed(), "kept")
}

func TestADeletedCopyLeavesTheIndex(t *testing.T) {
	o := newOwner(t)
	ben := o.meet("ben")
	must(t, os.MkdirAll(string(o.mail), 0o700))
	slot := sent.In(string(o.mail)).Slot("letter")
	must(t, slot.Keep(sent.Copy{Text: "mine"}, o.Identity, ben.DID()))
	o.state("absent")
	want(t, "while it is pending", o.indexed(), "")
	must(t, slot.Close(sent.Sent))
	want(t, "search", o.restarted().list("ben"), "mine")
	want(t, "once it is sent", o.indexed(), "mine")
	_, err := sent.In(string(o.mail)).DeleteBefore(t.Context(), time.Now().Add(time.Hour), wallet.SecretsOf(o.Identity))
	must(t, err)
	want(t, "shards", len(o.shardFiles()), 0)
}

func TestTheIndexLeavesOutWhatMayOpenOtherwiseLater(t *testing.T) {
	o := newOwner(t, func(f *receiving.FetchFlags) { f.Offline = true })
	ben := o.meet("ben")
	o.get(ben.key, "plain")
	o.get(ben.key, "announcing", func(m *didcrypt.Message) { m.FromPrior = "a.b.c" })
	o.get(didcrypt.Secret{KeyID: "did:web:example.com#k", Key: ben.key.Key}, "unopened")
	want(t, "search", o.list("ben"), "announcing* plain*")
	want(t, "index", o.indexed(), "plain")
}

func TestTheIndexLeavesOutASenderWhoseKeysOnlyAContactHas(t *testing.T) {
	o := newOwner(t, func(f *receiving.FetchFlags) { f.Offline = true })
	key := wallettest.NewAddress(t, "https://unused.example").AgreementKey()
	public := base58.Encode(append([]byte{0xec, 0x01}, key.PublicKey().Bytes()...))
	document := "z" + base58.Encode(fmt.Appendf([]byte{0x80, 0x04}, `{"keyAgreement":[{"id":"#k","type":"Multikey","publicKeyMultibase":"z%s"}]}`, public))
	hash := sha256.Sum256([]byte(document))
	short := "did:peer:4z" + base58.Encode(append([]byte{0x12, 0x20}, hash[:]...))
	must(t, contacts.Replace(o.flags.Contacts, contacts.Contact{Name: "ben", DID: did.ID(short + ":" + document)}))
	o.get(didcrypt.Secret{KeyID: short + "#k", Key: key}, "hi")
	want(t, "search", o.list("hi ben"), "hi*")
	want(t, "index", o.indexed(), "")
	must(t, os.Remove(o.flags.Contacts))
	want(t, "matches without the contact", o.stateFor(listQuery{Search: "hi"}).Matches, 0)
}
