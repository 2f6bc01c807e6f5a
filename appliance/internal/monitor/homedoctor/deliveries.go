package homedoctor

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/hooks/doubt"
	"github.com/holdmail/holdmail/appliance/internal/hooks/evicted"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookhash"
	"github.com/holdmail/holdmail/appliance/internal/hooks/timelimit"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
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
	tested
)

// failures counts deliveries, and has the last of them.
type failures struct {
	count  int
	entry  journal.Entry
	target journal.Target
	last   time.Time // the time of the last failure, which for a retry is long after the arrival
	// timedOut is the longest time after which a timeout has ended the program for one of them, or 0.
	timedOut time.Duration
	// warning is the result of warnOfSecondRun for the last of them that has one.
	warning string
}

func kindOf(e journal.Entry, t journal.Target) failureKind {
	switch stray := pull.IsStray(e, t); {
	case e.Trial != "":
		return tested
	case e.Unverified && stray:
		return unsigned
	case e.Unverified:
		return unverified
	case isRefusedForPath(t):
		return refusedPath
	case stray:
		return browsed
	case t.State == journal.SetAside:
		return setAside
	default:
		return refusedByProgram
	}
}

func isRefusedForPath(t journal.Target) bool { return t.State == journal.Refused && t.Tries == 0 }

// failedLog is a summary of the deliveries that have failed or are failing.
type failedLog struct {
	hooks   map[string]pull.Hook // the keys are the hashes of their ids; nil if the hooks cannot be read
	failed  map[failure]failures
	failing map[string]failing    // the keys are the hooks' names in the log
	events  map[[32]byte][]uint64 // has the numbers of each event's deliveries, including the failures that are not owed
}

func (f *findings) readFailed(ctx context.Context, h Computer) *failedLog {
	l := &failedLog{failed: map[failure]failures{}, failing: map[string]failing{}, events: map[[32]byte][]uint64{}}
	if h.Failed == nil {
		return l
	}
	if hooks, err := h.Hooks(); err == nil {
		l.hooks = map[string]pull.Hook{}
		for _, hook := range hooks {
			l.hooks[hookhash.Text(hook.ID)] = hook
		}
	}
	var visits []journal.Entry // these may hold up others
	err := h.Failed(ctx, func(e journal.Entry) {
		if e.Event != [32]byte{} {
			l.events[e.Event] = append(l.events[e.Event], e.Number)
		}
		l.addFailed(e)
		if e.IsVisit() && e.Failing() && l.isStrict(e) {
			visits = append(visits, e)
		} else {
			l.addFailing(e, false)
		}
	})
	held := sync.OnceValue(func() map[visitLine]bool { return heldVisits(ctx, h) })
	for _, e := range visits {
		l.addFailing(e, held()[visitLine{e.HookHash, e.Method}])
	}
	if err != nil {
		f.Wrong(problemkind.LogUnreadable, "see what holdmail hook log says", "the log of deliveries cannot be read: %v", err)
	}
	return l
}

// addFailed counts a delivery if a target of its hook has refused it, or it was set aside. For a removed hook, an accepted
// replay to any target settles it.
func (l *failedLog) addFailed(e journal.Entry) {
	hook, exists := l.hookOf(e)
	hasOnlyReplays := !exists && !slices.ContainsFunc(e.Targets, func(t journal.Target) bool { return !t.Extra })
	i := slices.IndexFunc(e.Targets, func(t journal.Target) bool {
		counts := !t.Extra || hasOnlyReplays || slices.Contains(hook.To, t.To)
		return counts && t.Failed()
	})
	standsIn := func(t journal.Target) bool { return !exists && t.Extra && t.State == journal.Accepted }
	if i < 0 || slices.ContainsFunc(e.Targets, standsIn) {
		return
	}
	t := e.Targets[i]
	key := failure{e.Hook, kindOf(e, t)}
	before := l.failed[key]
	last := slices.MaxFunc([]time.Time{before.last, e.Received, t.LastTry}, time.Time.Compare)
	l.failed[key] = failures{before.count + 1, e, t, last, max(before.timedOut, timedOut(t)), cmp.Or(warnOfSecondRun(hook, e), before.warning)}
}

// timedOut returns how long the last try at a target took if a timeout has ended it, and otherwise 0.
func timedOut(t journal.Target) time.Duration {
	if t.Status != 0 || !timelimit.IsError(t.Error) {
		return 0
	}
	return max(t.Took, 1)
}

// hookOf returns the hook of a delivery, which may have another name now. exists is false if it was removed.
func (l *failedLog) hookOf(e journal.Entry) (hook pull.Hook, exists bool) {
	if hook, exists = l.hooks[e.HookHash]; !exists {
		hook.Name = e.Hook
	}
	return hook, exists || l.hooks == nil || e.HookHash == ""
}

// failed reports the deliveries in the log that have not reached their programs. Their senders may have had a 200.
func (f *findings) failed(ctx context.Context, h Computer, l *failedLog) {
	for _, key := range slices.SortedFunc(maps.Keys(l.failed), func(a, b failure) int {
		return cmp.Or(strings.Compare(a.hook, b.hook), cmp.Compare(a.kind, b.kind))
	}) {
		f.failure(ctx, h, l, key)
	}
}

// failure reports the deliveries that have failed in one way. Those that anybody can cause get a hint, and so do tests.
func (f *findings) failure(ctx context.Context, h Computer, l *failedLog, key failure) {
	found := l.failed[key]
	hook, exists := l.hookOf(found.entry)
	what, do := key.words(ctx, h, l, found)
	switch reason := found.target.Error; {
	case exists && strings.HasPrefix(reason, doubt.Target):
		do = fmt.Sprintf("find the program that lacks this event, and run holdmail hook replay %d --to PROGRAM", found.entry.Number)
	case exists && strings.HasPrefix(reason, doubt.Push):
		do = fmt.Sprintf("push its other refs again if they need a run, or run holdmail hook replay %d, which can undo the later push", found.entry.Number)
	case hook.MaxAge > 0: // any other replay would skip it
		do += adviseReplay("; then run %s if it is not too late for that", hook, found.entry, journal.Target.Failed)
	case exists:
		do += "; then run holdmail hook replay --failed --hook " + key.hook
	default:
		do = fmt.Sprintf("the hook was removed: run holdmail hook replay %d"+toTarget+" if you still want this delivery", found.entry.Number)
	}
	do += found.warning + ", or give the last one up with " + l.dropCommand(found.entry)
	text := fmt.Sprintf("hook %s: %s: %d; the last, %s", key.hook, what, found.count, deliveryText(found.entry, found.target))
	switch {
	case key.kind == tested:
		f.Hint(fmt.Sprintf("holdmail hook test %s tries again, and %s takes the last one off this list", hook.Name, l.dropCommand(found.entry)), "%s", text).
			Past("tests of "+key.hook+" "+what, found.last)
	case pull.IsStray(found.entry, found.target):
		f.Hint("this is usually harmless, because browsers, link previews and scanners cause this; "+do, "%s", text).Past("strays of "+key.hook+" "+what, found.last)
	default:
		f.Wrong(problemkind.HookFailed, do+", or clear this with holdmail doctor --dismiss", "%s", text).About(key.hook + " " + what).Counting(int64(found.count)).LastAt(found.last)
	}
}

// evicted reports the owed failures that a full log has removed, by hook, and a damaged redo log. Their problem
// would otherwise end without a word.
func (f *findings) evicted(h Computer, l *failedLog) {
	losses := evicted.Read(filepath.Dir(h.Files.Status), time.Now())
	if loss, exists := losses[evicted.RedoLog]; exists {
		f.Hint("compare holdmail hook log with what the senders have sent before that, and have them resend what it lacks; this hint ends after a week",
			"at %s, after a crash, the redo log of the deliveries was damaged or missing, so some may be lost or have run twice",
			loss.Evicted.Local().Format(time.DateTime)).Past("lost redo log", loss.Evicted)
		delete(losses, evicted.RedoLog)
	}
	for _, hash := range slices.Sorted(maps.Keys(losses)) {
		loss, subject := losses[hash], "a hook that is not in "+h.Files.Hooks
		if hook, exists := l.hooks[hash]; exists {
			subject = "hook " + hook.Name
		}
		when := "at " + loss.Oldest.Local().Format(time.DateTime)
		if loss.Newest.After(loss.Oldest) {
			when = "from " + loss.Oldest.Local().Format(time.DateTime) + " to " + loss.Newest.Local().Format(time.DateTime)
		}
		f.Hint("ask the sender to resend the events of that time that your program lacks; to keep more, raise HOLDMAIL_PULL_LOG_MAX (--log-max) in "+h.Files.Settings+
			", and run "+h.Restart+"; this hint ends a week after the last removal",
			"%s: the log was full, and has removed failed deliveries, which cannot be replayed any more; they were received %s", subject, when).Past("evicted of "+hash, loss.Evicted)
	}
}

// dropCommand returns the command that gives up the event of a delivery. A failure that it left out would be owed.
func (l *failedLog) dropCommand(e journal.Entry) string {
	numbers := l.events[e.Event]
	if len(numbers) == 0 {
		numbers = []uint64{e.Number}
	}
	return "holdmail hook drop " + strings.Trim(fmt.Sprint(numbers), "[]")
}

// words returns what the deliveries are, and what to do before they are handed over again. The first is a part of the
// problem's subject.
func (key failure) words(ctx context.Context, h Computer, l *failedLog, found failures) (what, do string) {
	hook, _ := l.hookOf(found.entry)
	switch key.kind {
	case tested:
		return "events of holdmail hook test that have failed", ""
	case unverified:
		return "deliveries that failed the signature check", "if the secret is mistyped or has changed, run holdmail hook secret " + hook.Name
	case unsigned:
		return "requests without a signature", "if they are from the sender, enter the secret there, or correct verify= with holdmail hook set " + hook.Name + " --verify SENDER"
	case browsed:
		return "requests with GET, HEAD or OPTIONS that the program did not accept", "if they are from the sender, correct the program"
	case refusedPath:
		return "deliveries that were refused for their path", "if senders may call " + terminal.Line(cmp.Or(found.entry.Path, "/")) +
			", add it to paths= with holdmail hook set " + hook.Name + " --paths " + terminal.ShellWord(strings.Join(append(slices.Clip(hook.Paths), "PATH"), ","))
	case setAside:
		do = l.repair(h, found.entry, found.target)
		if found.timedOut > 0 && timedOut(found.target) == 0 {
			do += "; some took too long: " + timelimit.Remedy(hook.Name, max(found.timedOut, hook.Timeout))
		}
		return "deliveries that were set aside", do
	}
	return "deliveries that the program refused", h.adviseOnWait(ctx, hook, found.entry, found.target) + "correct the program"
}

// QuotedEvent is the format in which a finding gives the number of an event whose content or result it quotes.
const QuotedEvent = "id %v of "

// deliveryText names a delivery, and its last result at a target.
func deliveryText(e journal.Entry, t journal.Target) string {
	return fmt.Sprintf(QuotedEvent+"%s: %s", e.Number, e.Received.Local().Format(time.DateTime), resultText(t))
}

// resultText returns the last result at a target. Programs and senders choose these words.
func resultText(t journal.Target) string {
	text := t.Error
	if t.Tries > 0 && t.Status != 0 && !isUnreachable(t.Error) {
		text = fmt.Sprint(t.Status, " ", cmp.Or(t.Error, t.Answer, http.StatusText(t.Status)))
	}
	if timedOut(t) > 0 {
		text, _, _ = strings.Cut(text, timelimit.BeforeRemedy) // the remedy has the rest
	}
	if stderr := strings.TrimSpace(t.Stderr); stderr != "" {
		text += fmt.Sprintf("; its standard error ends with: %.200s", stderr[strings.LastIndex(stderr, "\n")+1:])
	}
	return terminal.Line(strings.Join(strings.Fields(text), " "))
}

// failing counts the deliveries of a hook that wait after a failure, and has the oldest of them.
type failing struct {
	count  int
	entry  journal.Entry
	target journal.Target
}

func isUnreachable(text string) bool { return strings.HasPrefix(text, pull.ErrUnreachable.Error()) }

// addFailing counts a delivery if it is failing now. A stray request counts only if it holds up others. A program that
// fails comes before one that cannot be reached, which the check of the targets names too.
func (l *failedLog) addFailing(e journal.Entry, holdsOthers bool) {
	found, counts := l.failing[e.Hook], false
	for _, t := range e.Targets {
		unreachable := isUnreachable(t.Error)
		if t.State != journal.Waiting || !unreachable && (t.Tries == 0 || pull.IsStray(e, t) && !holdsOthers) {
			continue
		}
		if found.count == 0 && !counts || isUnreachable(found.target.Error) && !unreachable {
			found.entry, found.target = e, t
		}
		counts = true
	}
	if counts {
		found.count++
		l.failing[e.Hook] = found
	}
}

// visitLine names the visits that keep an order among each other.
type visitLine struct{ hookHash, method string }

// heldVisits returns the lines in which a visit waits for its first try.
func heldVisits(ctx context.Context, h Computer) map[visitLine]bool {
	held := map[visitLine]bool{}
	isUntried := func(t journal.Target) bool { return t.State == journal.Waiting && t.Tries == 0 }
	if h.Log == nil {
		return held
	}
	_ = h.Log(ctx, func(log Deliveries) error { // the caller reports a log that cannot be read
		for e, err := range log.List(ctx, history.Selection{}) {
			if err != nil {
				return err
			}
			if e.IsVisit() && slices.ContainsFunc(e.Targets, isUntried) {
				held[visitLine{e.HookHash, e.Method}] = true
			}
		}
		return nil
	})
	return held
}

func (l *failedLog) isStrict(e journal.Entry) bool { return l.hooks[e.HookHash].Order == "strict" }

// failing reports each hook with deliveries that are failing now. It returns the keys of the problems that are about a
// program that cannot be reached.
func (f *findings) failing(h Computer, s PullStatus, l *failedLog) (unreachable []string) {
	// Without the log, only the status shows them. What was set aside is reported as a past event.
	if len(l.failing) == 0 && s.Handler != "" && (s.Waiting > 0 || s.cannotReach()) {
		p := f.Wrong(problemkind.PullTrouble, "start the program that receives deliveries, repair it, or correct "+h.targetSetting()+"; holdmail pull retries automatically", "holdmail pull: %s", s.Handler).About(handingOver)
		if s.cannotReach() {
			unreachable = append(unreachable, p.Key)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(l.failing)) {
		found := l.failing[name]
		what, do := "the program fails", l.repair(h, found.entry, found.target)
		if isUnreachable(found.target.Error) {
			what = "deliveries wait for their program"
		}
		if l.isStrict(found.entry) {
			what += ", and later events wait for their turn (order=strict)"
		}
		do += fmt.Sprintf("; holdmail pull retries automatically, holdmail hook replay --failed --hook %s tries at once, and %s gives this event up", name, l.dropCommand(found.entry))
		p := f.Wrong(problemkind.PullTrouble, do, "hook %s: %s; deliveries that are failing: %d; the first, %s", name, what, found.count, deliveryText(found.entry, found.target)).About(handingOver + " " + name)
		if isUnreachable(found.target.Error) {
			unreachable = append(unreachable, p.Key)
		}
	}
	return unreachable
}
