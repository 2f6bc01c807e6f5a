package inboxcmd

import (
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/receiving"
)

// matcher returns a function that reports whether an item fits a search. ok is false if that is left for another step.
func (x *index) matcher(search string) (_ func(*item) (matches, ok bool), hint string) {
	rest, partners, hint := x.cutPartners(search)
	terms := termsOf(rest)
	if hint != "" || len(terms)+len(partners) == 0 {
		return func(*item) (bool, bool) { return hint == "", true }, hint
	}
	fits := func(w words) bool { return (len(partners) == 0 || partners[w.partner]) && w.has(terms, x.names) }
	results := x.resultsOf(search)
	return func(it *item) (bool, bool) {
		if it.isCurrent() && !it.hasOpened() {
			return false, true
		}
		if w, ok := x.words.byID[it.ID]; ok {
			return fits(w), true
		}
		if matches, ok := results[it.ID]; ok {
			return matches, true
		}
		w, ok := x.open(it)
		if !ok || !it.hasOpened() {
			return false, ok
		}
		matches := fits(w)
		if _, isKept := x.words.byID[it.ID]; !isKept {
			results[it.ID] = matches
		}
		return matches, true
	}, ""
}

// fromPrefix matches the start of a word of a search that names a contact.
var fromPrefix = lazy.Regexp(`(?i)(?:^|\s)from:`)

// cutPartners returns a search without each from:NAME, and the digests of all DIDs of these contacts. A name with spaces
// needs no quotes, because the longest name counts. hint is "" unless a name is no contact's.
func (x *index) cutPartners(search string) (rest string, partners map[string]bool, hint string) {
	parts := fromPrefix().Split(search, -1)
	if len(parts) < 2 {
		return search, nil, ""
	}
	rest, partners = parts[0], map[string]bool{}
	for _, part := range parts[1:] {
		c, after, ok := cutContact(strings.TrimSpace(part), x.book)
		if !ok {
			return "", nil, "from: needs a contact's whole name"
		}
		for _, id := range receiving.PartnerWith(x.book, c.DID).Exact(x.book).DIDs {
			partners[digestOf(id)] = true
		}
		rest += " " + after
	}
	return rest, partners, ""
}

// cutContact returns the contact whose name is at the start of a text, and the text after it.
func cutContact(text string, book contacts.Book) (c contacts.Contact, after string, ok bool) {
	if quoted, isQuoted := strings.CutPrefix(strings.NewReplacer("“", `"`, "”", `"`, "„", `"`).Replace(text), `"`); isQuoted {
		name, after, _ := strings.Cut(quoted, `"`)
		c, ok = book.Named(name)
		return c, after, ok
	}
	words := strings.Fields(text)
	for n := len(words); n > 0; n-- {
		if c, ok := book.Named(strings.Join(words[:n], " ")); ok {
			return c, strings.Join(words[n:], " "), true
		}
	}
	return c, "", false
}

// hasOpened reports whether the gist is that of a message without an error.
func (g *gist) hasOpened() bool { return g.row.Sender != unopened && g.row.Sender != lookingUp }

// prepareSearch adds the words of earlier commands, lists the copies, and removes the words of messages that are gone.
// isComplete is false if some copies are left for another step.
func (x *index) prepareSearch() (own copies, isComplete bool) {
	x.words.load(x.mailbox)
	isComplete = x.findStrangers()
	own = x.currentCopies()
	if isComplete {
		x.words.removeIf(func(id string, _ words) bool { return x.pathOf(id) == "" })
	}
	return own, isComplete
}

// pathOf returns the file of a message or a copy, or "".
func (x *index) pathOf(id string) string {
	if it := x.byID[id]; it != nil {
		return it.Path
	}
	if it := x.copies.byID[id]; it != nil {
		return it.own.Path
	}
	return ""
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

// termsOf returns the words of a search, without the quotes and commas around them. Those count only if it has nothing else.
func termsOf(search string) (terms []string) {
	isAround := func(c rune) bool {
		return unicode.Is(unicode.Quotation_Mark, c) || strings.ContainsRune(",،、״", c)
	}
	words := strings.Fields(fold(search))
	for _, word := range words {
		if term := strings.TrimFunc(word, isAround); term != "" {
			terms = append(terms, term)
		}
	}
	if len(terms) == 0 {
		return words
	}
	return terms
}

// plainLetters replaces the letters that Unicode does not decompose. Arabic keyboards have another yeh and kaf than Persian ones.
var plainLetters = strings.NewReplacer("ß", "ss", "ł", "l", "ø", "o", "đ", "d", "ð", "d", "ħ", "h", "ŧ", "t", "æ", "ae", "œ", "oe", "þ", "th",
	"\u064a", "\u06cc", "\u0649", "\u06cc", "\u0643", "\u06a9")

const (
	tatweel     = '\u0640' // stretches an Arabic word
	arabicZero  = '\u0660'
	persianZero = '\u06f0'
)

// fold returns a text without the differences that a search ignores. It folds the case after the compatible forms, because
// some of these, such as the bold letters of mathematics, have no lower case.
func fold(text string) string {
	if !strings.ContainsFunc(text, func(c rune) bool { return c > unicode.MaxASCII }) {
		return strings.ToLower(text)
	}
	text = strings.ReplaceAll(text, "´", "'") // it would decompose into a space and a mark
	return plainLetters.Replace(contacts.Fold(strings.Map(plainDigit, withoutMarks(norm.NFKD.String(text)))))
}

// withoutMarks drops the marks of a decomposed text only in the scripts whose writers often leave them out. In others, such
// as Devanagari and kana, a mark makes another word.
func withoutMarks(text string) string {
	var base rune
	return strings.Map(func(c rune) rune {
		switch {
		case c == tatweel, unicode.Is(unicode.Cf, c): // the reader sees neither a soft hyphen nor a mark of direction
			return -1
		case !unicode.Is(unicode.Mn, c):
			base = c
		case unicode.In(base, unicode.Latin, unicode.Greek, unicode.Cyrillic, unicode.Hebrew, unicode.Arabic):
			return -1
		}
		return c
	}, text)
}

func plainDigit(c rune) rune {
	for _, zero := range []rune{arabicZero, persianZero} {
		if zero <= c && c <= zero+9 {
			return '0' + c - zero
		}
	}
	return c
}
