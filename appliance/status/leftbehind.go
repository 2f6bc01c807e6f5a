package status

import (
	"fmt"
	"time"
)

// LeftBehind is a store that the relay has used before its settings were changed, and that has mail or cannot be read.
// It may also be a store that had mail when another one took its place.
type LeftBehind struct {
	Store      string    `json:"store"` // a folder, or the URL of Redis without secrets
	Since      time.Time `json:"since"` // the first start without it
	Messages   int64     `json:"messages"`
	Deliveries int64     `json:"deliveries"`
	Partial    bool      `json:"partial,omitempty"`  // there may be more
	Problem    string    `json:"problem,omitempty"`  // why it cannot be read
	Replaced   bool      `json:"replaced,omitempty"` // another store is in its place, so its mail is not counted
	Remedy     string    `json:"remedy"`
}

// Summary says what is known about the store.
func (l LeftBehind) Summary() string {
	if l.Replaced {
		return fmt.Sprintf("mail is left behind in an earlier store in %s, which the present one has hidden or replaced since %s", l.Store, l.Since.Local().Format("2006-01-02 15:04 MST"))
	}
	if l.Problem != "" {
		return fmt.Sprintf("the relay has kept its mail in %s before, and cannot tell whether any is left there: %s", l.Store, l.Problem)
	}
	atLeast := ""
	if l.Partial {
		atLeast = "at least "
	}
	return fmt.Sprintf("mail is left behind in %s, which the relay has used before (%smessages: %d, webhook deliveries: %d)", l.Store, atLeast, l.Messages, l.Deliveries)
}
