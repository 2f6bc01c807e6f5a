// Package displayname shows names as their owner has typed them: contacts, files, hosts and tags. It escapes what a terminal
// would act on, and what changes the direction of text.
//
// It does not know where a text comes from. A stranger's text goes through terminal.Line first.
package displayname

import (
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
)

// Length limits, in characters.
const (
	maxQuoted = 260 // a path on Windows
	maxLine   = 1000
)

// ofNames matches what names have and terminal.Text escapes: a flag such as Scotland's, the joiners of scripts and emoji, the
// spaces of other keyboards, and emoji that are newer than Go's tables.
var ofNames = lazy.Regexp(`\x{1f3f4}[\x{e0030}-\x{e0039}\x{e0061}-\x{e007a}]{3,7}\x{e007f}|[\x{200b}-\x{200d}\p{Zs}\x{1f300}-\x{1faff}]`)

// Text is like terminal.Text, and keeps the characters that names need.
func Text(text string) string {
	if terminal.Text(text) == text {
		return text // most runs need not compile the pattern
	}
	var b strings.Builder
	done := 0
	for _, kept := range ofNames().FindAllStringIndex(text, -1) {
		b.WriteString(terminal.Text(text[done:kept[0]]) + text[kept[0]:kept[1]])
		done = kept[1]
	}
	return b.String() + terminal.Text(text[done:])
}

// Line is like Text, and returns one short line.
func Line(text string) string { return line(text, maxLine) }

// Quote is like Line, and puts the text in double quotes. Backslashes and quotes in it stay as they are.
func Quote(text string) string { return `"` + line(text, maxQuoted) + `"` }

func line(text string, limit int) string {
	count := 0
	for at := range text {
		if count == limit {
			text = text[:at] + "..."
			break
		}
		count++
	}
	return strings.NewReplacer("\n", `\n`, "\t", `\t`).Replace(Text(text))
}
