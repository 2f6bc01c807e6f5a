package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/kinds"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// failing counts the deliveries of a hook that wait after a failure, and has the oldest of them.
type failing struct {
	count  int
	entry  journal.Entry
	target journal.Target
}

func isUnreachable(text string) bool { return strings.HasPrefix(text, pull.ErrUnreachable.Error()) }

// addFailing counts a delivery if it is failing now. A stray request counts only if it holds up others. A program that
// fails comes before one that cannot be reached, which the check of the targets names too.
func (l *failedLog) addFailing(e journal.Entry) {
	found, counts := l.failing[e.Hook], false
	for _, t := range e.Targets {
		unreachable := isUnreachable(t.Error)
		if t.State != journal.Waiting || !unreachable && (t.Tries == 0 || pull.IsStray(e, t) && !l.isStrict(e)) {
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

func (l *failedLog) isStrict(e journal.Entry) bool { return l.hooks[e.HookHash].Order == "strict" }

// failing reports each hook with deliveries that are failing now. It returns the keys of the problems that are about a
// program that cannot be reached.
func (f *findings) failing(h HomeComputer, s PullStatus, l *failedLog) (unreachable []string) {
	// The log of an older pull does not show them. What was set aside is reported as a past event.
	if len(l.failing) == 0 && s.Handler != "" && (s.Waiting > 0 || s.cannotReach()) {
		p := f.wrong(kinds.PullTrouble, "start the program that receives deliveries, repair it, or correct "+h.targetSetting()+"; holdmail pull retries automatically", "holdmail pull: %s", s.Handler).about(handingOver)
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
		do += fmt.Sprintf("; holdmail pull retries automatically, holdmail hook replay --failed --hook %s tries at once, and holdmail hook drop %d gives this delivery up", name, found.entry.Number)
		p := f.wrong(kinds.PullTrouble, do, "hook %s: %s; deliveries that are failing: %d; the first, %s", name, what, found.count, deliveryText(found.entry, found.target)).about(handingOver + " " + name)
		if isUnreachable(found.target.Error) {
			unreachable = append(unreachable, p.Key)
		}
	}
	return unreachable
}
