// Package owners has the list of owners for whom the relay keeps mail, from the settings or a file.
//
// It does not know what mail is, nor how owners prove that a DID is theirs.
package owners

import (
	"fmt"
	"iter"
	"maps"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	// Everyone is the line that stands for all DIDs.
	Everyone = "*"

	maxFile = 4 << 20 // bytes
	maxURL  = 2048    // bytes

	maxWarnings = 10
)

// List is a list of owners. The zero value is empty. It is never changed, so that it is safe
// for concurrent use.
type List struct {
	everyone bool
	urls     map[did.ID]string // by the DID that names the mailbox; "" is an owner without a URL
	names    map[string]did.ID // of the short links
}

// New returns a list of owners without URLs.
func New(ids []did.ID) List {
	l := List{urls: make(map[did.ID]string, len(ids))}
	for _, id := range ids {
		l.urls[id.Canonical()] = ""
	}
	return l
}

// Parse parses the text of a file, however it was saved: a DID on each line, or * for everyone. After a DID may follow
// the URL to call when mail arrives. A comment such as #/to/ann after them names the owner's short link. Parse skips
// empty lines and other comments.
func Parse(text []byte) (List, error) {
	decoded, err := durable.DecodeText(text)
	if err != nil {
		return List{}, err
	}
	l := New(nil)
	l.names, _ = parseNames(decoded)
	err = eachEntry(decoded, func(_ int, e entry) {
		if e.everyone {
			l.everyone = true
		} else {
			l.urls[e.id] = e.url
		}
	})
	if err != nil {
		return List{}, err
	}
	return l, nil
}

// Warnings returns a warning with the number of the line for each of the first mistyped DIDs, URLs and names in the text of a
// valid file. Allow refuses those, and Parse accepts them, so that they do not stop a relay.
func Warnings(text []byte) []string { return List{}.warnings(text) }

// warnings is like Warnings, and skips the DIDs and URLs that l has already.
func (l List) warnings(text []byte) (all []string) {
	decoded, _ := durable.DecodeText(text) // Parse reports both errors
	_ = eachEntry(decoded, func(number int, e entry) {
		if url, known := l.urls[e.id]; known && url == e.url || len(all) == maxWarnings {
			return
		}
		if err := e.checkForm(); err != nil {
			all = append(all, fmt.Sprintf("line %d: %v", number, err))
		}
	})
	_, ofNames := parseNames(decoded)
	return append(all, ofNames...)
}

func eachEntry(text string, do func(number int, e entry)) error {
	return durable.EachEntry(text, func(number int, line string) error {
		e, err := parseEntry(line)
		if err == nil {
			do(number, e)
		}
		return err
	})
}

// Keeps reports whether the relay keeps mail for id.
func (l List) Keeps(id did.ID) bool { return l.everyone || l.Names(id) }

// Names reports whether id itself is on the list.
func (l List) Names(id did.ID) bool {
	_, ok := l.urls[id.Canonical()]
	return ok
}

// URL returns the URL to call when mail for a mailbox arrives, or "".
func (l List) URL(mailbox string) string { return l.urls[did.ID(mailbox)] }

// Len returns the number of DIDs on the list.
func (l List) Len() int { return len(l.urls) }

// All yields the DIDs on the list, in no order.
func (l List) All() iter.Seq[did.ID] { return maps.Keys(l.urls) }
