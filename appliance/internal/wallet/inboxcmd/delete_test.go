package inboxcmd

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func (o *owner) count(c choice) (t tally) {
	await(o.t, "the count", func() bool {
		t = wallettest.Ask[tally](o.t, o.page, "count", c)
		return t.IsComplete
	})
	return t
}

func TestFromMatchesOnlyAProvedContact(t *testing.T) {
	o := newOwner(t)
	o.get(o.meet("Ben").key, "moved")
	ben, cleo := o.meet("Ben"), o.meet("Ben") // the second was a mistake
	must(t, contacts.Replace(o.flags.Contacts, contacts.Contact{Name: "Ben", DID: ben.DID(), Private: true}))
	must(t, contacts.Add(o.flags.Contacts, contacts.Contact{Name: "Cleo", DID: cleo.DID()}))
	o.get(ben.key, "joke")
	o.get(cleo.key, "secret from:Ben")
	o.get(o.meet("Ben Hur").key, "race")
	o.get(anonymous, "", withBody(`{"content":"form","name":"Ben"}`))
	o.get(anonymous, "forged", func(m *didcrypt.Message) { m.From = string(ben.DID()) })
	stranger := wallettest.NewAddress(t, "https://a.example")
	o.get(wallet.SecretsOf(stranger)[0], "hello")
	for search, rows := range map[string]string{
		"from:ben": "joke* moved*", "FROM: Ben jok": "joke*", "from:Ben Hur": "race*", `from:"Ben" hur`: "", "e from:“ben hur”": "race*",
		"from:cleo from:ben hur": "race* secret*", "from:Be": "", "from:": "", "ben form": "form*", hashName(stranger.DID()): "hello*",
	} {
		want(t, search, o.list(search), rows)
	}
	want(t, "hint", o.state("from:Be").Hint, "from: needs a contact's whole name")
	want(t, "conversation", fmt.Sprint(o.count(choice{With: ben.DID()}).Shares), "[{contact Ben 1} {former Ben 1}]")
}

func TestADeletionTakesOnlyWhatWasCounted(t *testing.T) {
	t.Parallel()
	o := newOwner(t)
	ben := o.meet("ben")
	o.get(ben.key, "joke")
	o.get(anonymous, "about ben")
	o.send(draft{Contact: "ben", Text: "haha"})
	ben.status.Store(http.StatusServiceUnavailable)
	o.send(draft{Contact: "ben", Text: "late"})
	matches := o.stateFor(listQuery{Search: "ben", Count: 1, WithIDs: true}).IDs
	want(t, "matches", fmt.Sprint(o.count(choice{IDs: matches}).Shares), "[{self ben 1} {unproved  1} {contact ben 1}]")

	counted := o.count(choice{With: ben.DID()})
	want(t, "conversation", fmt.Sprint(counted.Shares, counted.Waiting), "[{contact ben 1} {self ben 1}] 1")
	o.get(ben.key, "since")
	o.change("delete", append(counted.IDs, matches[0])...) // that one waits
	want(t, "left", o.list("ben"), "late since* about*")

	ben.status.Store(http.StatusAccepted)
	await(t, "the delivery", func() bool { return strings.HasPrefix(o.turns(ben.DID(), 9), "late:sent") })
	o.change("delete", o.count(choice{With: ben.DID()}).IDs...)
	want(t, "left after the delivery", o.list("ben"), "about*")
}

func TestAConversationWithAStrangerIncludesTheReplies(t *testing.T) {
	o := newOwner(t)
	may := o.meet("may")
	o.get(may.key, "hello")
	o.send(draft{Contact: "may", Text: "hi"})
	must(t, contacts.Remove(o.flags.Contacts, "may"))
	o.change("delete", o.count(choice{With: may.DID()}).IDs...)
	want(t, "turns", o.turns(may.DID(), 9), "")
}

func TestAMessageThatIsMarkedAsUnreadStaysSoUntilItIsOpened(t *testing.T) {
	o := newOwner(t)
	ben := o.meet("ben")
	first := o.get(ben.key, "first")
	o.change("mark", first)
	o.change("unread", first)
	second := o.get(ben.key, "second")
	want(t, "marked along", len(o.conversation(conversationQuery{With: ben.DID(), Count: 9, Open: second}).UnreadBefore), 0)
	o.change("mark", second)
	want(t, "after a restart", o.restarted().list(""), "second#2 first#1*")
	want(t, "a bot gets it again", o.mail.HasNew(), false)
	o.change("mark", first)
	want(t, "after opening", o.list(""), "second#2 first#1")
}
