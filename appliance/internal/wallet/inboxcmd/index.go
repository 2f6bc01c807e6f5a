package inboxcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/receiving"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

const (
	// stepTime is how long one call opens envelopes. The page calls again for the rest.
	stepTime = 150 * time.Millisecond
	// maxSearches is how many searches remember their results for the messages whose words are too long.
	maxSearches = 8
	// maxID is how many characters of a message's id and thread are kept. The ids of the owner's messages are shorter.
	maxID = 100
)

var errGone = errors.New("the message is no longer in the mail folder")

// index has the rows of all messages. It opens an envelope only when a call needs its row, and follows the changes that
// other commands make. It is safe for concurrent use.
type index struct {
	mailbox  *receiving.Mailbox
	stepTime time.Duration

	mu        sync.Mutex // guards the rest, for the length of a step
	received  paths.Watch
	own       paths.Watch
	version   int     // rises when a conversation may have changed
	items     []*item // newest first
	byID      map[string]*item
	copies    copies
	book      contacts.Book
	names     map[string]string // from namesIn
	strangers map[string]did.ID // by digest; from findStrangers
	words     wordStore
	searches  map[string]map[string]bool // by search and id: whether a message without words matches
	stepEnd   time.Time                  // zero until the present step has read a file
}

// item is an entry, with what the index has read of it.
type item struct {
	inbox.Entry
	own      *sent.Entry // nil for a received message; a copy's Entry has only ID and Arrived
	unread   bool
	isMarked bool    // it is unread only because the owner has marked it so
	listedIn int     // the version of the index that has last found the entry
	named    *did.ID // the sender in its header; nil until that is read
	*gist            // nil until the envelope is opened
}

// gist is the part of a message that stays in memory. Its size is bounded.
type gist struct {
	row        row
	from       did.ID
	claimed    string
	id, thread string
	lookup     <-chan struct{} // from Mailbox.Outline
}

// begin starts a step, and reads the folder again if it has changed.
func (x *index) begin() error {
	x.stepEnd = time.Time{}
	received, own := x.mailbox.Paths()
	if x.own.Changed(own...) {
		x.version++
	}
	if !x.received.Changed(received...) {
		return nil
	}
	if err := x.reload(); err != nil {
		x.received.Reset()
		return fmt.Errorf("reading the mail folder: %w", err)
	}
	return nil
}

// reload brings the items up to date. Of an unchanged entry, it reads only the name.
func (x *index) reload() error {
	x.version++
	if book := x.mailbox.ReloadContacts(); x.byID == nil || !reflect.DeepEqual(book, x.book) { // the rows have the names of contacts
		x.book, x.items, x.byID, x.searches = book, nil, map[string]*item{}, nil
		x.copies, x.names, x.strangers = copies{}, namesIn(book), map[string]did.ID{}
		x.words.removeIf(func(_ string, w words) bool { return !w.isLasting })
	}
	changed, err := x.mailbox.List(func(e inbox.Entry) bool {
		it := x.byID[e.ID]
		if it == nil || it.Number != e.Number {
			return true
		}
		it.listedIn = x.version
		return false
	})
	if err != nil {
		return err
	}
	for _, e := range changed {
		it := x.byID[e.ID]
		if it == nil {
			it = new(item)
			x.byID[e.ID], x.items = it, append(x.items, it)
		}
		it.Entry, it.listedIn = e, x.version
	}
	x.items = slices.DeleteFunc(x.items, func(it *item) bool { return it.listedIn != x.version })
	maps.DeleteFunc(x.byID, func(_ string, it *item) bool { return it.listedIn != x.version })
	slices.SortFunc(x.items, newestFirst)
	isUnread, isMarked := x.mailbox.Unread(), x.mailbox.MarkedUnread()
	for _, it := range x.items {
		it.unread = isUnread(it.Entry) || isMarked[it.ID]
		it.isMarked = isMarked[it.ID] && !isUnread(it.Entry)
	}
	return nil
}

func newestFirst(a, b *item) int {
	return cmp.Or(b.Arrived.Compare(a.Arrived), cmp.Compare(b.Number, a.Number), cmp.Compare(b.ID, a.ID))
}

// hasTime reports whether the step may read another file. It always may read one.
func (x *index) hasTime() bool {
	if x.stepEnd.IsZero() {
		x.stepEnd = time.Now().Add(x.stepTime)
		return true
	}
	return time.Now().Before(x.stepEnd)
}

// isCurrent reports whether the item has a gist, and no lookup has ended since it was made.
func (it *item) isCurrent() bool {
	if it.gist == nil {
		return false
	}
	select {
	case <-it.lookup:
		return false
	default:
		return true
	}
}

// open gives an item its gist, and returns all its words. It reports false if that is left for another step.
func (x *index) open(it *item) (w words, ok bool) {
	if !x.hasTime() {
		return words{}, false
	}
	l, w, lookup := x.outline(it)
	if errors.Is(l.Cause, fs.ErrNotExist) && !paths.IsTaken(it.Path) { // another command has numbered or deleted it
		x.received.Reset()
		return words{}, false
	}
	if it.gist != nil && it.lookup != nil {
		x.version++
	}
	it.gist = &gist{row: rowOf(l), from: did.ID(strings.Clone(string(l.From))), id: shortened(l.ID, maxID), thread: shortened(l.Thread, maxID), lookup: lookup}
	if lookup != nil {
		it.row.Sender = lookingUp
	}
	if l.Error != "" && l.Claimed == "" {
		l.Claimed = string(x.mailbox.NamedSender(it.Entry))
	}
	if claimed, err := did.Parse(l.Claimed); err == nil { // this limits its length
		it.claimed = strings.Clone(string(claimed))
	}
	if l.Error != "" {
		x.words.remove(it.ID)
	} else {
		x.words.put(it.ID, w)
	}
	return w, true
}

func (x *index) outline(it *item) (l opening.Message, w words, lookup <-chan struct{}) {
	if it.own != nil {
		l, w = x.outlineOfCopy(*it.own)
		return l, w, nil
	}
	l, lookup = x.mailbox.Outline(it.Entry)
	w = wordsOf(l, l.From)
	needsContact := l.From.IsShort() || did.ID(l.Claimed).IsShort() // only the contact has the keys
	announces := l.New && l.FromPrior != ""                         // the page warns of that when it opens the message
	w.isLasting = !needsContact && !announces
	return l, w, lookup
}

// load is like open, but does nothing for an item that is current.
func (x *index) load(it *item) (ok bool) {
	if it.isCurrent() {
		return true
	}
	_, ok = x.open(it)
	return ok
}

// retryUnopened makes later steps open the messages again that have not opened.
func (x *index) retryUnopened() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.mailbox.ForgetLookups()
	x.version++
	for _, it := range x.items {
		if it.gist != nil && it.row.Sender == unopened {
			it.gist = nil
		}
	}
}

// find returns copies of the items with these ids. It leaves out those that are gone.
func (x *index) find(ids ...string) (found []item, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if err := x.begin(); err != nil {
		return nil, err
	}
	for _, id := range ids {
		if it := x.byID[id]; it != nil {
			found = append(found, *it)
		}
	}
	return found, nil
}
