package doctor

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/kinds"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// failure is a way in which deliveries of a hook have failed.
type failure struct {
	hook string
	kind failureKind
}

type failureKind int

const (
	unverified failureKind = iota
	refusedByProgram
	refusedPath
	setAside
	unsigned
	browsed
)

// failures counts deliveries, and has the last of them.
type failures struct {
	count  int
	entry  journal.Entry
	target journal.Target
	last   time.Time // of a failure, which for a retry is long after the arrival
}

func kindOf(e journal.Entry, t journal.Target) failureKind {
	switch stray := pull.IsStray(e, t); {
	case e.Unverified && stray:
		return unsigned
	case e.Unverified:
		return unverified
	case t.State == journal.Refused && t.Tries == 0:
		return refusedPath
	case stray:
		return browsed
	case t.State == journal.SetAside:
		return setAside
	default:
		return refusedByProgram
	}
}

// failed reports the deliveries in the log that have not reached their programs. Their senders may have had a 200.
func (f *findings) failed(ctx context.Context, h HomeComputer) {
	if h.Failed == nil {
		return
	}
	all := map[failure]failures{}
	err := h.Failed(ctx, func(e journal.Entry) {
		i := slices.IndexFunc(e.Targets, func(t journal.Target) bool {
			return !t.Extra && (t.State == journal.Refused || t.State == journal.SetAside)
		})
		if i >= 0 {
			key := failure{e.Hook, kindOf(e, e.Targets[i])}
			last := slices.MaxFunc([]time.Time{all[key].last, e.Received, e.Targets[i].LastTry}, time.Time.Compare)
			all[key] = failures{all[key].count + 1, e, e.Targets[i], last}
		}
	})
	if err != nil {
		f.wrong(kinds.LogUnreadable, "see what holdmail hook log says", "the log of deliveries cannot be read: %v", err)
	}
	for _, key := range slices.SortedFunc(maps.Keys(all), func(a, b failure) int {
		return cmp.Or(strings.Compare(a.hook, b.hook), cmp.Compare(a.kind, b.kind))
	}) {
		f.failure(h, key, all[key])
	}
}

// failure reports the deliveries that have failed in one way. Those that anybody can cause get a hint.
func (f *findings) failure(h HomeComputer, key failure, found failures) {
	what, do := key.words(h.Files, found)
	do += "; then run holdmail hook replay --failed --hook " + key.hook
	text := fmt.Sprintf("hook %s: %s: %d; the last, id %d of %s: %s",
		key.hook, what, found.count, found.entry.Number, found.entry.Received.Local().Format(time.DateTime), resultText(found.target))
	if pull.IsStray(found.entry, found.target) {
		f.hint("browsers, link previews and scanners cause this; "+do, "%s", text)
		return
	}
	f.wrong(kinds.HookFailed, do+", or clear this with holdmail doctor --dismiss", "%s", text).about(key.hook + " " + what).counting(int64(found.count)).lastAt(found.last)
}

// staleAfter is the age at which most programs refuse a signature.
const staleAfter = 5 * time.Minute

// words returns what the deliveries are, and what to do before they are handed over again. The first is a part of the
// problem's subject.
func (key failure) words(files HomeFiles, found failures) (what, do string) {
	switch key.kind {
	case unverified:
		return "deliveries that failed the signature check", "if the secret is mistyped or has changed, run holdmail hook secret " + key.hook
	case unsigned:
		return "requests without a signature", "if they are from the sender, enter the secret there, or correct verify= in " + files.Hooks
	case browsed:
		return "requests with GET, HEAD or OPTIONS that the program did not accept", "if they are from the sender, correct the program"
	case refusedPath:
		return "deliveries that were refused for their path", "if senders may call " + terminal.Line(cmp.Or(found.entry.Path, "/")) + ", add it to paths= in " + files.Hooks
	case setAside:
		return "deliveries that were set aside", "correct the program, or its URL in " + files.Hooks + " or " + files.Settings
	}
	do = "correct the program"
	if found.entry.Verified == "" && found.target.LastTry.Sub(found.entry.Received) > staleAfter {
		do = "if the program refuses signatures as too old, run holdmail hook secret " + key.hook + " --verify SENDER, or else " + do
	}
	return "deliveries that the program refused", do
}

// resultText returns the last result at a target. Programs and senders choose these words.
func resultText(t journal.Target) string {
	text := t.Error
	if t.Tries > 0 && t.Status != 0 {
		text = fmt.Sprint(t.Status, " ", cmp.Or(t.Error, t.Answer, http.StatusText(t.Status)))
	}
	return terminal.Line(strings.Join(strings.Fields(text), " "))
}
