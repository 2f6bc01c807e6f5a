package inbox

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

// reservedFile has the number that an inbox with siblings is giving to an entry, or has given last.
const reservedFile = "reserved"

// addressName splits the name of an identity file or its mail folder into the stem, the suffix of an address that was
// set aside, and the extension.
var addressName = lazy.Regexp(`^(.*?)((?:-old-\d+)*)\.(mail|json)$`)

// Siblings returns the folders of the owner's other addresses, which may not exist yet: identity.mail and
// identity-old-1.mail are siblings. They share one sequence of numbers, so that a number names one message.
func (in Inbox) Siblings() []Inbox {
	parent, name := filepath.Split(filepath.Clean(string(in)))
	own := addressName().FindStringSubmatch(name)
	if own == nil || own[3] != "mail" {
		return nil
	}
	suffixes := map[string]bool{"": true}
	files, _ := os.ReadDir(filepath.Clean(parent)) // nobody has seen a number in a folder that cannot be found
	for _, f := range files {
		if other := addressName().FindStringSubmatch(f.Name()); other != nil && strings.EqualFold(other[1], own[1]) {
			suffixes[other[2]] = true
		}
	}
	var siblings []Inbox
	for _, suffix := range slices.Sorted(maps.Keys(suffixes)) {
		if folder := parent + own[1] + suffix + ".mail"; suffix != own[2] && !paths.Same(folder, string(in)) {
			siblings = append(siblings, Inbox(folder))
		}
	}
	return siblings
}

// highestOf returns the highest number that an entry of a sibling has ever had, as far as they can be read.
func highestOf(siblings []Inbox) (highest int) {
	for _, sibling := range siblings {
		number, _, _ := sibling.record().history()
		highest = max(highest, number)
	}
	return highest
}

// reserve returns a number above highest that no sibling gives to an entry. It takes no lock, so that a read that prints
// slowly holds up no other address. Each process writes its number before it looks again, so of two that choose the
// same one, at least one sees the other and chooses anew.
func (in Inbox) reserve(highest int, siblings []Inbox) int {
	if len(siblings) == 0 {
		return highest + 1
	}
	for {
		number := max(highest, highestReserved(siblings)) + 1
		// Mail must be shown on a full disk too. Commands refuse a number that two addresses then get.
		if f, err := owned.OpenFile(in.path(reservedFile), os.O_WRONLY); err == nil {
			fmt.Fprintf(f, "%012d", number)
			f.Close()
		}
		if highestReserved(siblings) < number {
			return number
		}
	}
}

func highestReserved(inboxes []Inbox) (highest int) {
	for _, in := range inboxes {
		saved, _ := os.ReadFile(in.path(reservedFile))
		if number, err := strconv.Atoi(string(saved)); err == nil {
			highest = max(highest, number)
		}
	}
	return highest
}
