package owners

import (
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/storage/durable"
)

// draft is the text of a list while it is changed. A change costs the same however long the list is.
type draft struct {
	lines   []string         // each with its line break; "" for one that was removed
	places  map[did.ID][]int // indexes of the lines of each owner; "" stands for everyone
	changed bool
}

// newDraft returns an error if a decoded text is not a valid list.
func newDraft(text string) (*draft, error) {
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	d := &draft{lines: slices.Collect(strings.Lines(text))}
	d.places = make(map[did.ID][]int, len(d.lines))
	return d, durable.EachEntry(text, func(number int, line string) error {
		e, err := parseEntry(line)
		d.places[e.id] = append(d.places[e.id], number-1)
		return err
	})
}

func (d *draft) allow(owner, url string) error {
	line := strings.Join(strings.Fields(owner+" "+url), " ")
	added, err := parseEntry(line)
	if err != nil {
		return err
	}
	places, listed := d.places[added.id]
	if !listed {
		return d.add(added, line)
	}
	if err := (entry{url: added.url}).checkForm(); err != nil || url == "" {
		return err
	}
	for _, i := range places {
		d.update(i, strings.Fields(line)[0], added.url)
	}
	return nil
}

// update gives a line of an owner a URL, unless that is "". Of two spellings of the DID it keeps the longer, because a
// short link needs the long form of a did:peer:4.
func (d *draft) update(i int, owner, url string) {
	old, _ := durable.CutComment(d.lines[i])
	fields := strings.Fields(old)
	if len(owner) > len(fields[0]) {
		fields[0] = owner
	}
	if url != "" {
		fields = []string{fields[0], url}
	}
	d.set(i, durable.ReplaceEntry(d.lines[i], strings.Join(fields, " ")))
}

func (d *draft) add(e entry, line string) error {
	if err := e.checkForm(); err != nil {
		return err
	}
	d.places[e.id] = []int{len(d.lines)}
	d.lines, d.changed = append(d.lines, line+"\n"), true
	return nil
}

func (d *draft) deny(owner string) error {
	removed, err := parseEntry(owner)
	if err != nil {
		return err
	}
	places, listed := d.places[removed.id]
	if !listed {
		return ErrNotListed
	}
	for _, i := range places {
		d.set(i, "")
	}
	delete(d.places, removed.id)
	return nil
}

func (d *draft) set(i int, line string) {
	d.lines[i], d.changed = line, d.changed || d.lines[i] != line
}

func (d *draft) text() []byte { return []byte(strings.Join(d.lines, "")) }
