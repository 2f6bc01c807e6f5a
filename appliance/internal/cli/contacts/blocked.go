package contacts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/storage/durable"
)

// blockedHeading begins the file with the blocked senders.
const blockedHeading = "# Each line has a DID whose mail is dropped, and perhaps the name that it had as a contact.\n"

func blockedFile(contactsFile string) string { return contactsFile + ".blocked" }

// ReadBlocked returns the blocked senders of the contacts file at path. A name may be empty.
func ReadBlocked(path string) (blocked List, err error) {
	err = readEntries(blockedFile(path), func(entry string) error {
		c, err := parseBlocked(entry)
		blocked = append(blocked, c)
		return err
	})
	if err != nil {
		return nil, err
	}
	return blocked, nil
}

func parseBlocked(entry string) (c Contact, err error) {
	id, name, _ := strings.Cut(singleSpaced(entry), " ")
	c.DID, err = did.Parse(id)
	c.Name = name
	return c, err
}

// Block blocks a DID. If it is a contact's, it also blocks the former DIDs, and Read leaves the contact out until Remove.
func Block(path string, id did.ID) error {
	return edit(path, func(List) (change, error) {
		book, err := ReadBook(path)
		if err != nil {
			return nil, err
		}
		c, _ := book.Of(id)
		return nil, save(blockedFile(path), func(text string) string {
			text = strings.TrimSuffix(cmp.Or(text, blockedHeading), "\n") + "\n"
			for _, one := range append(book.FormerOf(c), id) {
				_, isBlocked := book.Blocked.Of(one)
				_, isContact := book.Of(one)
				if isOthers := isContact && one != id; !isBlocked && !isOthers {
					text += strings.TrimSpace(string(one)+" "+c.Name) + "\n"
				}
			}
			return text
		})
	})
}

// unblock removes the lines with a name or a DID, and returns what they had.
func unblock(path, nameOrDID string) (List, error) {
	matches := func(c Contact) bool {
		hasName := c.Name != "" && sameName(c.Name, singleSpaced(nameOrDID))
		return hasName || isSame(c.DID, did.ID(nameOrDID))
	}
	blocked, err := ReadBlocked(path)
	if blocked = slices.DeleteFunc(blocked, func(c Contact) bool { return !matches(c) }); len(blocked) == 0 {
		return nil, err
	}
	return blocked, save(blockedFile(path), func(text string) (kept string) {
		for line := range strings.Lines(text) {
			entry, _ := durable.CutComment(line)
			if c, err := parseBlocked(entry); err != nil || !matches(c) {
				kept += line
			}
		}
		return kept
	})
}

// checkNotBlocked returns an error if a DID is blocked.
func checkNotBlocked(path string, id did.ID) error {
	blocked, err := ReadBlocked(path)
	if c, ok := blocked.Of(id); ok {
		return fmt.Errorf("this DID is blocked: to end that, run holdmail contact remove %s", c.DID)
	}
	return err
}
