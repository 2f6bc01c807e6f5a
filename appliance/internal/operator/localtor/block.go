package localtor

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/network/torrc"
)

// The marks of the block start like this in every release. install.sh knows them too.
const (
	beginMark = "# holdmail: begin"
	endMark   = "# holdmail: end"
)

// Edit is a torrc after a change to the relay's block.
type Edit struct {
	Text    string
	Removed []string // the lines that the change drops or replaces
	Moved   []string // the owner's lines in the old block, which now stand beside the new one
}

// WithBlock returns a torrc in which the block has the lines for s. An empty line parts the block and the other lines of
// its service from their neighbours. A second call changes nothing. The errors are those of torrc.Merge.
func WithBlock(text string, s torrc.Service) (Edit, error) {
	if _, err := torrc.Merge(text, s); err != nil {
		return Edit{}, err
	}
	block, _ := torrc.Merge("", s) // the call above has accepted s
	before, old, after, found := split(text)
	if !found {
		if text != "" { // WithoutService removes both empty lines with the block
			text = strings.Join(before, "") + "\n"
		}
		return Edit{Text: text + block + "\n"}, nil
	}
	above, own, below := sortOut(old)
	e := Edit{Moved: trimmed(slices.Concat(above, below))}
	e.Removed = slices.DeleteFunc(trimmed(own), func(line string) bool { return strings.Contains(block, "\n"+line+"\n") })
	before = slices.Concat(before, above)
	if len(before) > 0 && !isEmpty(before[len(before)-1]) {
		before = append(before, "\n")
	}
	e.Text = strings.Join(slices.Concat(before, []string{block}, parted(slices.Concat(below, after))), "")
	return e, nil
}

// WithoutService returns a torrc without the marks, the lines that holdmail has written between them, and all lines of the
// service in dir. Those end at the next service. An included file may start one, so endAtInclude also ends them at an
// %include. One empty line stays between the neighbours, and those around a block at the end go with it.
func WithoutService(text, dir string, endAtInclude bool) Edit {
	_, _, _, hasBlock := split(text)
	var kept, removed []string
	var inBlock, ours, afterGap, endsInGap bool
	for _, entry := range entries(text) {
		name, value := option(entry)
		if name == "hiddenservicedir" || name == "%include" && endAtInclude {
			ours = filepath.Clean(unquote(value)) == dir
		}
		switch {
		case isMark(beginMark)(entry), isMark(endMark)(entry):
			inBlock, afterGap = hasBlock && isMark(beginMark)(entry), true
		case ours && (name == "hiddenservicedir" || isOfService(entry)), inBlock && isForIPv6(name, value):
			removed, afterGap = append(removed, entry), true
		case isEmpty(entry) && afterGap && (len(kept) == 0 || isEmpty(kept[len(kept)-1])):
			endsInGap = len(kept) > 0
		default:
			kept, afterGap, endsInGap = append(kept, entry), false, false
		}
	}
	if endsInGap {
		kept = kept[:len(kept)-1]
	} else if len(kept) == len(entries(text)) {
		return Edit{Text: text} // its last line may lack a line feed
	}
	return Edit{Text: strings.Join(kept, ""), Removed: trimmed(removed)}
}

// DirToPurge returns the only folder in the blocks that holdmail can have written, or else defaultDir. Unlike BlockDir it
// does not guess: if they have several folders and defaultDir is not among them, it returns "".
func DirToPurge(text, defaultDir string) string {
	dirs := slices.DeleteFunc(torrc.ServiceDirs(allBlocks(text)), func(dir string) bool { return dir == "/" || strings.Contains(dir, " ") })
	switch {
	case len(dirs) == 0, slices.Contains(dirs, defaultDir):
		return defaultDir
	case len(dirs) == 1:
		return dirs[0]
	}
	return ""
}

// allBlocks returns the text in the block and in the owner's copies of it, or "" if none has both marks.
func allBlocks(text string) (blocks string) {
	var inBlock, found bool
	for _, entry := range entries(text) {
		switch {
		case isMark(beginMark)(entry):
			inBlock = true
		case inBlock && isMark(endMark)(entry):
			inBlock, found = false, true
		case inBlock:
			blocks += entry
		}
	}
	if !found {
		return ""
	}
	return blocks
}

// BlockDir returns the folder of the relay's service in the block of a torrc, or "" if there is none.
func BlockDir(text string) string {
	_, block, _, _ := split(text)
	if dirs := torrc.ServiceDirs(strings.Join(block[ownService(block):], "")); len(dirs) > 0 {
		return dirs[0]
	}
	return ""
}

// ownService returns the index of the entry that starts the relay's service, or len(block). The owner may have put other
// services into the block, so it takes the first of those that look most like holdmail's.
func ownService(block []string) int {
	best, start := len(block), len(block)
	likeness := map[int]int{}
	for i, entry := range block {
		switch name, value := option(entry); {
		case name == "hiddenservicedir":
			start, likeness[i] = i, 1
			if filepath.Base(unquote(value)) == "holdmail" {
				likeness[i] += 4
			}
		case start == len(block):
		case name == "hiddenserviceexportcircuitid":
			likeness[start] += 2
		case name == "hiddenserviceport" && value == "80":
			likeness[start]++
		}
		if likeness[start] > likeness[best] {
			best = start
		}
	}
	return best
}

// split returns the entries before, in and after the block. Without a block, before has all of them.
func split(text string) (before, block, after []string, found bool) {
	all := entries(text)
	from, to := slices.IndexFunc(all, isMark(beginMark)), slices.IndexFunc(all, isMark(endMark))
	if from < 0 || to < from {
		return all, nil, nil, false
	}
	return all[:from], all[from+1 : to], all[to+1:], true
}

// entries returns the lines of a torrc, each with a line feed. An option that a backslash continues is one entry.
func entries(text string) (all []string) {
	continued := false
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n") + "\n"
		if continued {
			all[len(all)-1] += line
		} else {
			all = append(all, line)
		}
		if !isComment(line) {
			continued = !strings.Contains(line, "#") && strings.HasSuffix(strings.TrimRight(line, "\r\n"), `\`)
		}
	}
	return all
}

// sortOut tells the entries that holdmail writes from the owner's. The owner's stand above or below the relay's folder,
// which decides to which service they belong.
func sortOut(block []string) (above, own, below []string) {
	start, services, hasPort := ownService(block), 0, false
	for i, entry := range block {
		name, value := option(entry)
		if name == "hiddenservicedir" && i >= start {
			services++
		}
		isPort := services == 1 && !hasPort && name == "hiddenserviceport" && value == "80"
		hasPort = hasPort || isPort
		switch {
		case isPort, services == 1 && (name == "hiddenservicedir" || name == "hiddenserviceexportcircuitid"), isForIPv6(name, value):
			own = append(own, entry)
		case services == 0:
			above = append(above, entry)
		default:
			below = append(below, entry)
		}
	}
	return above, own, below
}

// parted returns the entries below the block, with an empty line after those that belong to its service.
func parted(after []string) []string {
	end := 0
	for i, entry := range after {
		if isOfService(entry) {
			end = i + 1
		} else if !isComment(entry) {
			break
		}
	}
	if end == len(after) || isEmpty(after[end]) {
		return after
	}
	return slices.Insert(after, end, "\n")
}

// isOfService reports whether an entry applies to the service of the HiddenServiceDir above it.
func isOfService(entry string) bool {
	name, _ := option(entry)
	rest, ok := strings.CutPrefix(name, "hiddenservice")
	return ok && !slices.Contains([]string{"dir", "nonanonymousmode", "singlehopmode", "statistics"}, rest)
}

// option returns the name of an entry in lower case, and the first word of its value.
func option(entry string) (name, value string) {
	entry, _, _ = strings.Cut(entry, "#")
	words := append(strings.Fields(entry), "", "")
	return strings.ToLower(strings.TrimPrefix(words[0], "+")), words[1]
}

func isMark(mark string) func(entry string) bool {
	return func(entry string) bool { return strings.HasPrefix(strings.TrimSpace(entry), mark) }
}

// isForIPv6 reports whether an option is one of those that the block has on a machine without IPv4.
func isForIPv6(name, value string) bool {
	return name == "clientuseipv4" && value == "0" || name == "clientuseipv6" && value == "1"
}

func isEmpty(entry string) bool { return strings.TrimSpace(entry) == "" }

func isComment(entry string) bool { return strings.HasPrefix(strings.TrimSpace(entry), "#") }

// trimmed returns the lines that are not empty, without the white space around them.
func trimmed(entries []string) (lines []string) {
	for line := range strings.Lines(strings.Join(entries, "")) {
		if !isEmpty(line) {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return lines
}
