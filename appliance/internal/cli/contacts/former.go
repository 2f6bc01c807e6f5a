package contacts

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/storage/durable"
)

// formerHeading begins the file with the former DIDs.
const formerHeading = "# Each line has a former DID of a contact, and then its present DID.\n"

// Book is the contacts, with the DIDs that they had before Replace.
type Book struct {
	List
	Blocked List
	moves   []move
}

// move is a line of the file with the former DIDs. It names its contact by the present DID, and so follows a contact
// that is renamed in an editor, and never passes to another person who gets that name.
type move struct{ former, present did.ID }

func formerFile(contactsFile string) string { return contactsFile + ".former" }

// BookFiles returns the files that ReadBook reads.
func BookFiles(path string) []string { return []string{path, formerFile(path), blockedFile(path)} }

// ReadBook returns the contacts in the file at path, and their former DIDs. If only the file with these is damaged, the
// contacts are valid with the error.
func ReadBook(path string) (b Book, err error) {
	if b.List, b.Blocked, err = readWithBlocked(path); err != nil || len(b.List) == 0 {
		return Book{Blocked: b.Blocked}, err
	}
	b.moves, err = readMoves(formerFile(path))
	return b, err
}

// FormerOf returns the former DIDs of a contact, oldest first.
func (b Book) FormerOf(c Contact) (former []did.ID) {
	for _, m := range b.moves {
		if isSame(m.present, c.DID) {
			former = append(former, m.former)
		}
	}
	return former
}

// ByFormer returns the contact that once had a DID. It returns false for a DID that a contact has now.
func (b Book) ByFormer(id did.ID) (Contact, bool) {
	for _, m := range b.moves {
		if !isSame(m.former, id) {
			continue
		}
		if c, ok := b.Of(m.present); ok {
			_, isPresent := b.Of(id)
			return c, !isPresent
		}
	}
	return Contact{}, false
}

// Long returns the long form of a short did:peer:4 if a contact has or had it, and otherwise id. Only the long form has the keys.
func (b Book) Long(id did.ID) did.ID {
	if !id.IsShort() {
		return id
	}
	if c, ok := b.Of(id); ok && !c.DID.IsShort() {
		return c.DID
	}
	for _, m := range b.moves {
		if isSame(m.former, id) && !m.former.IsShort() {
			return m.former
		}
	}
	return id
}

// wereOne reports whether one of two contacts has the DID that the other had, as two names for one person do.
func (b Book) wereOne(c, other Contact) bool {
	had := func(c Contact, id did.ID) bool {
		return slices.ContainsFunc(b.FormerOf(c), func(former did.ID) bool { return isSame(former, id) })
	}
	return had(c, other.DID) || had(other, c.DID)
}

func isSame(a, b did.ID) bool { return a.Canonical() == b.Canonical() }

// recordMove saves the DID of a contact, and its former ones, as former DIDs of next. The lines for the present DID
// stay, so that nothing is lost if the change of the contact fails.
func (b Book) recordMove(path string, c Contact, next did.ID) error {
	moves := slices.Clone(b.moves)
	for _, former := range append(b.FormerOf(c), c.DID) {
		known := slices.ContainsFunc(moves, func(m move) bool { return isSame(m.former, former) && isSame(m.present, next) })
		if !known && !isSame(former, next) {
			moves = append(moves, move{former, next})
		}
	}
	return writeMoves(formerFile(path), moves)
}

// forgetMoves removes the former DIDs that belong to no contact of the file at path.
func forgetMoves(path string) error {
	moves, err := readMoves(formerFile(path))
	if err != nil || len(moves) == 0 {
		return err
	}
	list, err := readAll(path)
	if err != nil {
		return err
	}
	kept := slices.DeleteFunc(slices.Clone(moves), func(m move) bool {
		_, ok := list.Of(m.present)
		return !ok
	})
	if len(kept) == len(moves) {
		return nil
	}
	return writeMoves(formerFile(path), kept)
}

// readMoves returns the lines of a file, which may be missing. With an error, it returns those before the damage.
func readMoves(path string) (moves []move, err error) {
	err = readEntries(path, func(entry string) error {
		m, err := parseMove(entry)
		if err == nil {
			moves = append(moves, m)
		}
		return err
	})
	return moves, err
}

func parseMove(entry string) (m move, err error) {
	words := strings.Fields(entry)
	if len(words) != 2 {
		return m, errors.New("want a former DID, a space and the present DID")
	}
	if m.former, err = did.Parse(words[0]); err != nil {
		return m, err
	}
	m.present, err = did.Parse(words[1])
	return m, err
}

// writeMoves replaces the file, or removes it if there are no moves.
func writeMoves(path string, moves []move) error {
	if len(moves) == 0 {
		return durable.Remove(path)
	}
	text := []byte(formerHeading)
	for _, m := range moves {
		text = fmt.Appendf(text, "%s %s\n", m.former, m.present)
	}
	return save(path, func(string) string { return string(text) })
}
