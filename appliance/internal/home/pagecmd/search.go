package pagecmd

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

const (
	// searchBudget is how many bytes of requests one call opens, so that the page shows the first matches early. A small
	// request counts as minSearchCost.
	searchBudget  = 8 << 20
	minSearchCost = 32 << 10
	maxSearches   = 8  // that are remembered
	excerptMargin = 20 // characters on each side of a word
)

// searches remembers the results of the last searches, because the page repeats its call. It is safe for concurrent use.
type searches struct {
	mu     sync.Mutex // guards byText
	byText map[string]*search
}

// of returns the search for the words of a text, or nil if it has none.
func (s *searches) of(text string) *search {
	words := strings.Fields(strings.ToLower(text))
	if len(words) == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byText[text] == nil {
		if s.byText == nil || len(s.byText) == maxSearches {
			s.byText = map[string]*search{}
		}
		s.byText[text] = &search{words: words, results: map[uint64]verdict{}}
	}
	return s.byText[text]
}

// forget makes each search look at an event again.
func (s *searches) forget(number uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, find := range s.byText {
		find.record(number, verdict{})
	}
}

// search finds the events that contain all of some words. It is safe for concurrent use.
type search struct {
	words []string // are in lower case

	mu      sync.Mutex         // guards results
	results map[uint64]verdict // by the numbers of events
}

// verdict is the result of a search for one version of an event.
type verdict struct {
	version   string
	isSettled bool      // only a replay changes the event
	found     []excerpt // has one for each word, or is nil
}

// excerpt shows where an event has a word.
type excerpt struct {
	Place  string `json:"place"`
	Before string `json:"before"`
	Word   string `json:"word"`
	After  string `json:"after"`
}

// result returns the zero value for an event that was not searched. s may be nil.
func (s *search) result(number uint64) verdict {
	if s == nil {
		return verdict{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.results[number]
}

func (s *search) record(number uint64, v verdict) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.results[number] = v
}

// skipMisses lowers query.before past the settled events that are known not to match. s may be nil.
func (s *search) skipMisses(before uint64) uint64 {
	for ; before > 1; before-- {
		if v := s.result(before - 1); v.found != nil || !v.isSettled {
			break
		}
	}
	return before
}

// matches reports whether a search, which may be nil, finds an event. It charges budget for opening the request.
func (s *server) matches(ctx context.Context, find *search, e journal.Entry, budget *int64) (bool, error) {
	if find == nil {
		return true, nil
	}
	version := versionOf(e)
	if v := find.result(e.Number); v.version == version {
		return v.found != nil, nil
	}
	if *budget <= 0 {
		return false, errUnfinished
	}
	*budget -= max(e.Size, minSearchCost)
	stored, err := s.log.request(ctx, e.Number)
	if err != nil && !s.log.lacks(ctx, e.Number) { // a full log may have removed it meanwhile
		return false, err
	}
	d, _ := pull.Open(s.log.key, e, stored.Sealed) // a damaged request has no content
	found := excerpts(s.passagesOf(e, d.Request), find.words)
	find.record(e.Number, verdict{version, !e.Waits(), found})
	return found != nil, nil
}

// passage is a part of an event.
type passage struct{ place, text string }

// passagesOf returns what a search looks at. Secrets are masked as on the page, and so in each excerpt.
func (s *server) passagesOf(e journal.Entry, r webhook.Request) []passage {
	m := maskFor(s.knownHooks(), e).withIDOf(r)
	shown := s.event(e, r, m)
	all := []passage{{"id", fmt.Sprint(e.Number)}, {"type", shown.Type}, {"body", m.hide(bodyText(r))}}
	for _, result := range shown.Results {
		all = append(all, passage{"error", result.Error}, passage{"output", result.Stdout}, passage{"output", result.Stderr}, passage{"answer", result.Answer})
	}
	for _, h := range shown.Headers {
		all = append(all, passage{"header", h[0] + ": " + h[1]})
	}
	return append(all, passage{"URL", m.show(unescape(shown.URL))}, passage{"delivery", shown.DeliveryID})
}

// excerpts returns the first place of each word, or nil if a word is missing.
func excerpts(passages []passage, words []string) []excerpt {
	found := make([]excerpt, len(words))
	for _, p := range passages {
		lower := strings.ToLower(p.text) // has as many characters, but not always as many bytes
		for i, word := range words {
			if before, _, ok := strings.Cut(lower, word); ok && found[i].Place == "" {
				found[i] = p.excerpt(utf8.RuneCountInString(before), utf8.RuneCountInString(word))
			}
		}
	}
	if slices.Contains(found, excerpt{}) {
		return nil
	}
	return found
}

// excerpt returns n characters from the one at start, with their surroundings in the same line.
func (p passage) excerpt(start, n int) excerpt {
	offset := func(characters int) int {
		for i := range p.text {
			if characters--; characters < 0 {
				return i
			}
		}
		return len(p.text)
	}
	from, to := offset(start), offset(start+n)
	before := p.text[offset(start-excerptMargin):from]
	after, _, _ := strings.Cut(p.text[to:offset(start+n+excerptMargin)], "\n")
	show := func(text string) string { return strings.Clone(terminal.Text(text)) } // a clone lets the body be freed
	return excerpt{p.place, show(before[strings.LastIndexByte(before, '\n')+1:]), show(p.text[from:to]), show(after)}
}

// bodyText returns a body, and then its parts without the escapes of a form or of JSON.
func bodyText(r webhook.Request) string {
	content := &bytes.Buffer{}
	fmt.Fprintf(content, "%s\n", r.Body)
	writeUnescaped(content, r.Body)
	if isForm(r) {
		for parameter := range strings.SplitSeq(string(r.Body), "&") {
			decoded := unescape(parameter)
			content.WriteString(decoded + "\n")
			_, value, _ := strings.Cut(decoded, "=")
			writeUnescaped(content, []byte(value))
		}
	}
	return content.String()
}

// writeUnescaped writes the strings of a text, if it is JSON with escapes.
func writeUnescaped(content *bytes.Buffer, text []byte) {
	if bytes.IndexByte(text, '\\') < 0 {
		return
	}
	for in := newDecoder(text); ; {
		token, err := in.ReadToken()
		if err != nil {
			return
		}
		if token.Kind() == jsontext.KindString {
			content.WriteString(token.String() + "\n")
		}
	}
}
