package inboxcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/contacts"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/paths"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/letter"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/readcmd"
)

const (
	// stepTime is how long one call opens envelopes. The page calls again for the rest.
	stepTime = 150 * time.Millisecond
	// A search opens a message again if its words exceed one of these limits.
	maxWordBytes    = 32 << 10 // of one message
	maxAllWordBytes = 16 << 20
	// maxSearches is how many searches remember their results for such messages.
	maxSearches = 8
	// maxID is how many characters of a message's id and thread are kept. The ids of the owner's messages are shorter.
	maxID = 100
)

var errGone = errors.New("the message is no longer in the mail folder")

// index has the rows of all messages. It opens an envelope only when a call needs its row, and follows the changes that
// other commands make. It is safe for concurrent use.
type index struct {
	mailbox  *readcmd.Mailbox
	stepTime time.Duration

	mu        sync.Mutex // guards the rest, for the length of a step
	received  paths.Watch
	own       paths.Watch
	version   int     // rises when a conversation may have changed
	items     []*item // newest first
	byID      map[string]*item
	book      contacts.Book
	wordBytes int
	searches  map[string]map[string]bool // by search and id: whether a message without words matches
	stepEnd   time.Time                  // zero until the present step has read a file
}

// item is an entry, with what the index has read of it.
type item struct {
	readcmd.Listed
	named *did.ID // the sender in its header; nil until that is read
	*gist         // nil until the envelope is opened
}

// gist is the part of a letter that stays in memory. Its size is bounded.
type gist struct {
	row           row
	from, claimed did.ID
	id, thread    string
	words         string          // what a search looks at, or "" if that is too long
	lookup        <-chan struct{} // from Mailbox.Open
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
	listed, book, err := x.mailbox.List()
	if err != nil {
		x.received.Reset()
		return fmt.Errorf("reading the mail folder: %w", err)
	}
	known := x.byID
	if !reflect.DeepEqual(book, x.book) { // the rows have the names of contacts
		known, x.searches = nil, nil
	}
	x.version++
	x.book, x.items, x.byID, x.wordBytes = book, make([]*item, len(listed)), make(map[string]*item, len(listed)), 0
	for i, e := range listed {
		it := known[e.ID]
		if it == nil {
			it = new(item)
		} else if it.gist != nil {
			x.wordBytes += len(it.words)
		}
		it.Listed, x.items[i], x.byID[e.ID] = e, it, it
	}
	return nil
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
func (x *index) open(it *item) (words string, ok bool) {
	if !x.hasTime() {
		return "", false
	}
	l, lookup := x.mailbox.Open(it.Entry)
	if errors.Is(l.Cause, fs.ErrNotExist) && !paths.IsTaken(it.Path) { // another command has numbered or deleted it
		x.received.Reset()
		return "", false
	}
	if it.gist != nil && it.lookup != nil {
		x.version++
	}
	it.gist = &gist{row: rowOf(l), from: did.ID(strings.Clone(string(l.From))), id: shortened(l.ID, maxID), thread: shortened(l.Thread, maxID), lookup: lookup}
	if lookup != nil {
		it.row.Sender, it.claimed = lookingUp, did.ID(strings.Clone(l.Claimed))
	}
	words = wordsOf(l)
	fits := len(words) <= maxWordBytes && x.wordBytes+len(words) <= maxAllWordBytes
	if fits || l.Error != "" {
		it.words = words
		x.wordBytes += len(words)
	}
	return words, true
}

// load is like open, but does nothing for an item that is current.
func (x *index) load(it *item) (ok bool) {
	if it.isCurrent() {
		return true
	}
	_, ok = x.open(it)
	return ok
}

// wordsOf returns the text, the sender's name and the file names of a letter, for a search. The result is never "".
func wordsOf(l letter.Letter) string {
	parts := []string{textOf(l), cmp.Or(l.Contact, l.Former, l.Name)}
	for _, a := range l.Attachments {
		parts = append(parts, a.Name, inbox.HarmlessName(a.Name))
	}
	return contacts.Fold(strings.Join(parts, "\n"))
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

// listQuery asks for the newest messages that have all words of a search, which may be empty.
type listQuery struct {
	Search string `json:"search"`
	Count  int    `json:"count"`
	Open   string `json:"open"` // the id of the open message, or ""
}

// list is the result of a step for a listQuery.
type list struct {
	Rows     []row     `json:"rows"`
	Matches  int       `json:"matches"`
	Left     int       `json:"left"` // the messages that further steps must open
	Total    int       `json:"total"`
	Unread   int       `json:"unread"`
	Open     *row      `json:"open"`
	OpenGone bool      `json:"openGone"`
	Contacts []address `json:"contacts"`
	Version  int       `json:"version"`
}

type address struct {
	Name string `json:"name"`
	DID  did.ID `json:"did"`
}

func (x *index) list(q listQuery) (list, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if err := x.begin(); err != nil {
		return list{}, err
	}
	result := list{Rows: []row{}, Total: len(x.items), Contacts: []address{}}
	if it := x.byID[q.Open]; it == nil {
		result.OpenGone = q.Open != ""
	} else if x.load(it) {
		result.Open = new(it.row.at(it.Listed))
	}
	match := x.matcher(q.Search)
	for _, it := range x.items {
		if it.Unread {
			result.Unread++
		}
		matches, ok := match(it)
		if matches {
			result.Matches++
		}
		isWanted := matches && result.Matches <= q.Count
		if !ok || (isWanted && !x.load(it)) {
			result.Left++
		} else if isWanted {
			result.Rows = append(result.Rows, it.row.at(it.Listed))
		}
	}
	for _, c := range x.book.List {
		result.Contacts = append(result.Contacts, address{c.Name, c.DID})
	}
	result.Version = x.version
	return result, nil
}

// matcher returns a function that reports whether an item has all words of a search. ok is false if that is left for
// another step.
func (x *index) matcher(search string) func(*item) (matches, ok bool) {
	terms := strings.Fields(contacts.Fold(search))
	if len(terms) == 0 {
		return func(*item) (bool, bool) { return true, true }
	}
	hasTerms := func(words string) bool {
		return !slices.ContainsFunc(terms, func(term string) bool { return !strings.Contains(words, term) })
	}
	results := x.resultsOf(search)
	return func(it *item) (bool, bool) {
		if it.isCurrent() && it.words != "" {
			return hasTerms(it.words), true
		}
		if matches, ok := results[it.ID]; ok {
			return matches, true
		}
		words, ok := x.open(it)
		matches := hasTerms(words)
		if ok && it.words == "" {
			results[it.ID] = matches
		}
		return matches, ok
	}
}

func (x *index) resultsOf(search string) map[string]bool {
	if x.searches[search] == nil {
		if x.searches == nil || len(x.searches) == maxSearches {
			x.searches = map[string]map[string]bool{}
		}
		x.searches[search] = map[string]bool{}
	}
	return x.searches[search]
}
