package inboxcmd

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/receiving"
)

const (
	// A search opens a message again if its words exceed one of these limits.
	maxWordBytes    = 32 << 10 // of one message
	maxAllWordBytes = 16 << 20
	digestBytes     = 16
	// wordsVersion is part of the key of the shards. Its number must rise when their format changes, or the result of wordsOf.
	wordsVersion = "1 " + unicode.Version + " " + norm.Version
)

// words is what a search looks at in one message. It has no name of a contact, so it stays true when the contacts change.
type words struct {
	text      string // folded, and in one line
	partner   string // the digest of the proved sender or of a copy's recipient, or ""
	isLasting bool   // a later command would get the same words, so they may be saved
}

// wordsOf returns the text, the typed name and the file names of a message. partner may be "".
func wordsOf(l opening.Message, partner did.ID) words {
	parts := []string{textOf(l), l.Name}
	for _, a := range l.Attachments {
		parts = append(parts, a.Name, inbox.HarmlessName(a.Name))
	}
	return words{text: strings.ReplaceAll(fold(strings.Join(parts, " ")), "\n", " "), partner: digestOf(partner)}
}

// digestOf returns a short stand-in for all forms of a DID, or "" for "".
func digestOf(id did.ID) string {
	if id == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(id.Canonical()))
	return hex.EncodeToString(sum[:digestBytes])
}

// namesIn returns the folded names of contacts, by the digests of their present and former DIDs.
func namesIn(book contacts.Book) map[string]string {
	names := map[string]string{}
	for _, c := range book.List {
		for _, id := range append(book.FormerOf(c), c.DID) {
			names[digestOf(id)] = fold(nameOf(book, id))
		}
	}
	return names
}

// nameOf returns the name of the contact that has or had a DID, or "".
func nameOf(book contacts.Book, id did.ID) string {
	c, ok := book.Of(id)
	if !ok {
		c, _ = book.ByFormer(id)
	}
	return c.Name
}

// has reports whether each term is in the text, or in the name of the partner. A proved stranger's name counts only as a whole.
func (w words) has(terms []string, names map[string]string) bool {
	return !slices.ContainsFunc(terms, func(term string) bool {
		isStranger := len(term) == hashNameLength && w.partner != "" && term == nameOfDigest(w.partner)
		return !isStranger && !strings.Contains(w.text, term) && !strings.Contains(names[w.partner], term)
	})
}

// wordStore has the words of messages, and keeps the lasting ones in the sealed shards of the mail folder. A shard has a
// line for each message, with its id, its partner and its text. The zero value is ready for use.
type wordStore struct {
	byID     map[string]words
	bytes    int // of all texts
	isLoaded bool
	isStale  [inbox.Shards]bool
}

// put replaces the words of a message, or removes them if they exceed a limit.
func (s *wordStore) put(id string, w words) {
	if old, ok := s.byID[id]; ok && old == w {
		return
	}
	s.remove(id)
	if len(w.text) > maxWordBytes || s.bytes+len(w.text) > maxAllWordBytes {
		return
	}
	if s.byID == nil {
		s.byID = map[string]words{}
	}
	s.byID[id] = w
	s.bytes += len(w.text)
	if w.isLasting {
		s.isStale[inbox.ShardOf(id)] = true
	}
}

func (s *wordStore) remove(id string) {
	old := s.byID[id]
	delete(s.byID, id)
	s.bytes -= len(old.text)
	if old.isLasting {
		s.isStale[inbox.ShardOf(id)] = true
	}
}

// removeIf removes the words that isVoid chooses.
func (s *wordStore) removeIf(isVoid func(id string, w words) bool) {
	for id, w := range s.byID {
		if isVoid(id, w) {
			s.remove(id)
		}
	}
}

// load reads the shards, unless it has done so before. The words that this command has got from envelopes have priority.
func (s *wordStore) load(m *receiving.Mailbox) {
	if s.isLoaded {
		return
	}
	saved := wordStore{isLoaded: true}
	for shard := range inbox.Shard(inbox.Shards) {
		for line := range strings.Lines(m.Shard(shard, wordsVersion, 2*maxAllWordBytes)) {
			id, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
			partner, text, _ := strings.Cut(rest, " ")
			saved.put(id, words{text, partner, true})
		}
	}
	clear(saved.isStale[:])
	for id, w := range s.byID {
		saved.put(id, w)
	}
	*s = saved
}

// save writes the stale shards, one at a time. It must follow load. pathOf returns the file of a message.
func (s *wordStore) save(m *receiving.Mailbox, pathOf func(id string) string) {
	if !slices.Contains(s.isStale[:], true) {
		return
	}
	var ids [inbox.Shards][]string
	for id, w := range s.byID {
		if shard := inbox.ShardOf(id); s.isStale[shard] && w.isLasting {
			ids[shard] = append(ids[shard], id)
		}
	}
	var text []byte
	for shard := range inbox.Shard(inbox.Shards) {
		if !s.isStale[shard] {
			continue
		}
		text = text[:0]
		var sources []string
		for _, id := range ids[shard] {
			text = fmt.Appendf(text, "%s %s %s\n", id, s.byID[id].partner, s.byID[id].text)
			sources = append(sources, pathOf(id))
		}
		m.KeepShard(shard, wordsVersion, text, sources)
	}
	clear(s.isStale[:])
}
