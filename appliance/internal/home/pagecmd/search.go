package pagecmd

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

const (
	// searchBudget is how many bytes of requests one call opens, so that the page shows the first matches early. A small
	// request counts as minSearchCost.
	searchBudget  = 8 << 20
	minSearchCost = 32 << 10
	maxSearches   = 8 // that are remembered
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
		s.byText[text] = &search{words: words, results: map[uint64]bool{}}
	}
	return s.byText[text]
}

// search finds the events whose requests contain all of some words. It is safe for concurrent use.
type search struct {
	words []string // are in lower case

	mu      sync.Mutex      // guards results
	results map[uint64]bool // by the numbers of events, whose requests never change
}

func (s *search) result(number uint64) (isMatch, isKnown bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isMatch, isKnown = s.results[number]
	return isMatch, isKnown
}

func (s *search) record(number uint64, isMatch bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.results[number] = isMatch
}

// skipMisses lowers query.before past the events that are known not to match. s may be nil.
func (s *search) skipMisses(before uint64) uint64 {
	for ; s != nil && before > 1; before-- {
		if isMatch, isKnown := s.result(before - 1); isMatch || !isKnown {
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
	if isMatch, isKnown := find.result(e.Number); isKnown {
		return isMatch, nil
	}
	if *budget <= 0 {
		return false, errUnfinished
	}
	*budget -= max(e.Size, minSearchCost)
	found, err := s.log.request(ctx, e.Number)
	if err != nil && !s.log.lacks(ctx, e.Number) { // a full log may have removed it meanwhile
		return false, err
	}
	d, _ := pull.Open(s.log.key, e, found.Sealed) // a damaged request has no content
	content := contentOf(e, d.Request)
	isMatch := !slices.ContainsFunc(find.words, func(word string) bool { return !bytes.Contains(content, []byte(word)) })
	find.record(e.Number, isMatch)
	return isMatch, nil
}

// contentOf returns what a search looks at, in lower case: the type, the URL without the hook's id, the headers that are no
// credentials, and the body, also without the escapes of a form or of JSON.
func contentOf(e journal.Entry, r webhook.Request) []byte {
	content := &bytes.Buffer{}
	fmt.Fprintf(content, "%s\n%s\n%s\n", e.Type, unescape(hookPath().ReplaceAllString(r.URL, "")), r.Body)
	m := mask{senders: map[string]bool{e.Verified: true}}
	for _, h := range withShortHead(r).Headers {
		if !m.hidesHeader(h[0]) {
			fmt.Fprintf(content, "%s: %s\n", h[0], h[1])
		}
	}
	writeUnescaped(content, r.Body)
	if isForm(r) {
		for parameter := range strings.SplitSeq(string(r.Body), "&") {
			decoded := unescape(parameter)
			content.WriteString(decoded + "\n")
			_, value, _ := strings.Cut(decoded, "=")
			writeUnescaped(content, []byte(value))
		}
	}
	return bytes.ToLower(content.Bytes())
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
