package posting

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
)

// LimitHeader names the limit behind a refusal, where the body does not. The bodies are those of the reference relay.
const LimitHeader = "Holdmail-Refused-By"

// The names of limits.
const (
	Upload = "upload" // the size of a body at the relay
	Policy = "policy" // the size of an envelope in the recipient's delivery policy
	Space  = "space"  // a mailbox, the store, or a share of them
)

// MailboxFull is the text with which a relay refuses an envelope for lack of space.
const MailboxFull = "mailbox full"

// Limit is what has made a relay refuse an envelope. It is zero if that is unknown.
type Limit struct {
	Name  string
	Bytes int64 // of the largest envelope; 0 if it is unknown, and for Space
}

// Set writes l into the header of a refusal, unless it is zero.
func (l Limit) Set(h http.Header) {
	switch {
	case l.Bytes > 0:
		h.Set(LimitHeader, fmt.Sprintf("%s=%d", l.Name, l.Bytes))
	case l.Name != "":
		h.Set(LimitHeader, l.Name)
	}
}

// Limit returns the limit that a refusal with the header h names. Its name is one of the constants.
func (a Answer) Limit(h http.Header) Limit {
	name, number, _ := strings.Cut(h.Get(LimitHeader), "=")
	text, code := a.refusal()
	upload, isUpload := strings.CutPrefix(text, verdict.OverLimit)
	switch {
	case name == Upload || name == Policy:
		return Limit{name, positive(number)}
	case name == Space || a.Status == http.StatusTooManyRequests && text == MailboxFull:
		return Limit{Name: Space}
	case a.Status == http.StatusRequestEntityTooLarge && isUpload:
		return Limit{Upload, positive(strings.TrimSuffix(upload, " bytes"))}
	case a.Status == http.StatusRequestEntityTooLarge && code == "envelope_too_large":
		return Limit{Name: Policy}
	}
	return Limit{}
}

// positive returns the number in a text, or 0 if it has no positive one.
func positive(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0
	}
	return max(n, 0)
}
