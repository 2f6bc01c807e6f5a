package owners

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"strings"
	"unicode"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/storage/durable"
)

// nameMark begins the comment with the name of an owner's short link. Earlier releases would refuse a third field.
const nameMark = "#/to/"

var validName = lazy.Regexp(`^[A-Za-z0-9]([A-Za-z0-9-]{0,38}[A-Za-z0-9])?$`)

// ParseName returns the name of a short link, in lower case.
func ParseName(text string) (string, error) {
	if !validName().MatchString(text) {
		return "", errors.New("want a name such as ann or ann-2, of up to 40 ASCII letters, digits and inner hyphens")
	}
	return strings.ToLower(text), nil
}

// Named returns the owner whose short link has a name in lower case, as the list spells the DID. A name that several
// owners have is taken, and its owner is "".
func (l List) Named(name string) (owner did.ID, isTaken bool) {
	owner, isTaken = l.names[name]
	return owner, isTaken
}

// NameOf returns the name of an owner's short link, or "".
func (l List) NameOf(id did.ID) string {
	for name, owner := range l.names {
		if owner != "" && owner.Canonical() == id.Canonical() {
			return name
		}
	}
	return ""
}

// AllowNamed is like Allow, and gives the owner's short link a name. It returns a sentence for each other owner who has
// lost that name, and for each name that it replaces.
func AllowNamed(path string, owner did.ID, url, name string) (changes []string, err error) {
	if name, err = ParseName(name); err != nil {
		return nil, err
	}
	if _, err := did.Parse(string(owner)); err != nil {
		return nil, err
	}
	err = edit(path, func(d *draft) error {
		err := d.allow(string(owner), url)
		if err == nil {
			changes = d.name(owner, name)
		}
		return err
	})
	return changes, err
}

// name puts a name on the first line of a listed owner, and takes it from all others.
func (d *draft) name(owner did.ID, name string) (changes []string) {
	for i, old := range namedLines(string(d.text())) {
		switch isOwn, isSame := old.owner.Canonical() == owner.Canonical(), strings.EqualFold(old.name, name); {
		case !isOwn && !isSame:
			continue
		case !isOwn:
			changes = append(changes, fmt.Sprintf("the name %s has moved from %s, whose long link works until mailbox deny", name, old.owner))
		case !isSame:
			changes = append(changes, fmt.Sprintf("the name %s replaces %.50q, whose link no longer leads to this owner", name, old.name))
		}
		d.set(i, withName(d.lines[i], ""))
	}
	first := d.places[owner.Canonical()][0]
	d.update(first, string(owner), "")
	d.set(first, withName(d.lines[first], name))
	return changes
}

// parseNames returns the names in a decoded list, and warns of the first ones that lead nowhere.
func parseNames(text string) (names map[string]did.ID, warnings []string) {
	names = map[string]did.ID{}
	for i, line := range namedLines(text) {
		name, err := ParseName(line.name)
		switch first, isTaken := names[name]; {
		case err != nil:
		case !isTaken:
			names[name] = line.owner
		case first.Canonical() != line.owner.Canonical():
			names[name], err = "", errors.New("another owner has the same name")
		}
		if err != nil && len(warnings) < maxWarnings {
			warnings = append(warnings, fmt.Sprintf("line %d: the short link %+.50q leads nowhere: %v", i+1, "/to/"+line.name, err))
		}
	}
	return names, warnings
}

// namedLine has a DID and a name as a line spells them. The name may be malformed.
type namedLine struct {
	owner did.ID
	name  string
}

// namedLines yields the lines of a decoded list that have a name, with their indexes.
func namedLines(text string) iter.Seq2[int, namedLine] {
	return func(yield func(int, namedLine) bool) {
		i := 0
		for line := range strings.Lines(text) {
			entry, comment := durable.CutComment(line)
			name, _, found := cutName(comment)
			if found && entry != "" && entry != Everyone && !yield(i, namedLine{did.ID(strings.Fields(entry)[0]), name}) {
				return
			}
			i++
		}
	}
}

// cutName splits a comment into the name at its start and the rest.
func cutName(comment string) (name, rest string, found bool) {
	rest, found = strings.CutPrefix(strings.TrimLeftFunc(comment, unicode.IsSpace), nameMark)
	if !found {
		return "", comment, false
	}
	end := strings.IndexFunc(rest+" ", unicode.IsSpace)
	return rest[:end], rest[end:], true
}

// withName returns a line with another name, or with none for "". The rest of its comment stays a comment.
func withName(line, name string) string {
	_, comment := durable.CutComment(line)
	start := strings.TrimSuffix(line, comment)
	_, rest, _ := cutName(comment)
	if words := strings.TrimSpace(rest); words != "" && words[0] != '#' || strings.HasPrefix(words, nameMark) {
		rest = " #" + rest
	}
	if name == "" {
		return start + rest
	}
	return start + " " + nameMark + name + rest
}

// InOrder yields the DIDs of a valid file as they are written, each with the comment at the end of its line, or else with
// the one in the line above.
func InOrder(text []byte) iter.Seq2[did.ID, string] {
	return func(yield func(did.ID, string) bool) {
		decoded, _ := durable.DecodeText(text) // the file is valid
		above := ""
		for line := range strings.Lines(decoded) {
			entry, comment := durable.CutComment(line)
			_, comment, _ = cutName(comment)
			comment = strings.Trim(comment, "# \t\r\n")
			if entry != "" && entry != Everyone && !yield(did.ID(strings.Fields(entry)[0]), cmp.Or(comment, above)) {
				return
			}
			if above = ""; entry == "" {
				above = comment
			}
		}
	}
}
