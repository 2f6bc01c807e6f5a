// Package contacts keeps the names that a user has given to DIDs, in a text file that the user may edit too.
// It also knows their former DIDs and the new ones that they have announced, and reads pasted DIDs and invitation links.
//
// It does not look up DIDs, and does not read messages.
package contacts

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
)

// privateMark follows the DID of a Contact with Private.
const privateMark = "private"

// Contact is a DID with a name.
type Contact struct {
	Name    string
	DID     did.ID
	Private bool // its relay may be in the user's own network
}

// New returns a contact. It returns an error if the name is not allowed.
func New(name string, id did.ID, private bool) (Contact, error) {
	name, err := parseName(name)
	return Contact{name, id, private}, err
}

// String returns the contact as a line of the file.
func (c Contact) String() string {
	if c.Private {
		return c.Name + " " + string(c.DID) + " " + privateMark
	}
	return c.Name + " " + string(c.DID)
}

// parse parses a line without its comment.
func parse(entry string) (Contact, error) {
	words := strings.Fields(entry)
	at := slices.IndexFunc(words, IsDID)
	if at < 1 {
		return Contact{}, errors.New("want a name, a space and a DID")
	}
	name, rest := strings.Join(words[:at], " "), words[at:]
	private := strings.EqualFold(rest[len(rest)-1], privateMark)
	if private {
		rest = rest[:len(rest)-1]
	}
	id, err := parseStored(rest)
	if err != nil {
		return Contact{}, err
	}
	return New(name, id, private)
}

// parseStored parses the words of a line that are its DID. Nobody would see a warning, so a DID that is in doubt
// must be written exactly.
func parseStored(words []string) (did.ID, error) {
	text := strings.Join(words, " ")
	id, warning, err := ParseDID(text)
	if err == nil && warning != "" && string(id) != text {
		return "", errors.New("the full stop may be part of the DID: write the whole DID, and nothing around it")
	}
	if _, _, errOfFirst := ParseDID(words[0]); err != nil && errOfFirst == nil {
		return "", fmt.Errorf("only the word %s or a comment with # may follow the DID", privateMark)
	}
	return id, err
}

// List is the contacts in the order of their file.
type List []Contact

// Named returns the contact with a name. Case does not matter, nor does the way in which an accent or an apostrophe is
// encoded. If the list has a name in two encodings, each finds its own contact.
func (l List) Named(name string) (Contact, bool) {
	name = singleSpaced(name)
	if c, ok := l.spelled(name); ok {
		return c, true
	}
	return l.first(func(c Contact) bool { return sameName(c.Name, name) })
}

// spelled returns the contact whose name differs from name only in case.
func (l List) spelled(name string) (Contact, bool) {
	return l.first(func(c Contact) bool { return strings.EqualFold(c.Name, name) })
}

// Of returns the first contact with a DID, in any of its forms.
func (l List) Of(id did.ID) (Contact, bool) {
	canonical := id.Canonical()
	return l.first(func(c Contact) bool { return c.DID.Canonical() == canonical })
}

func (l List) first(matches func(Contact) bool) (Contact, bool) {
	i := slices.IndexFunc(l, matches)
	if i >= 0 {
		return l[i], true
	}
	return Contact{}, false
}
