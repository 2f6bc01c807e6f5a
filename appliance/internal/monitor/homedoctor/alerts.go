package homedoctor

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/hooks/eventfilter"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookhash"
	"github.com/holdmail/holdmail/appliance/internal/hooks/timelimit"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/internal/network/neterr"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// catchUp is how long pull may take to notice that its relay is back: a pause and a poll.
const catchUp = 2 * time.Minute

// Alerts returns the checks of Check for a Watch in holdmail pull. Their findings have no id of a hook, and no words of
// a program or a sender. A fault gives one problem, and a computer that wakes up or has no network gives none.
func Alerts(h Computer) func(context.Context) []doctor.Finding {
	return (&homeAlerts{h: h, ids: hookIDs{}, slept: sleepDetector(), hasNetwork: hasNetwork}).check
}

// homeAlerts has what the checks for alerts remember.
type homeAlerts struct {
	h          Computer
	ids        hookIDs     // includes the hooks that were removed
	slept      func() bool // reports whether the computer has slept since the last call
	hasNetwork func() bool
	troubled   time.Time // when pull began to report trouble although the relay answers
}

func (a *homeAlerts) check(ctx context.Context) []doctor.Finding {
	h := a.h
	hooks, errHooks := h.Hooks()
	if errHooks != nil { // it may quote a line
		errHooks = errors.New("the hooks cannot be read; holdmail doctor home says why")
	}
	h.Hooks = func() ([]pull.Hook, error) { return hooks, errHooks }
	for _, hook := range hooks {
		a.ids[hook.ID] = true
	}
	if a.h.Failed != nil {
		h.Failed = func(ctx context.Context, each func(journal.Entry)) error {
			return a.h.Failed(ctx, func(e journal.Entry) { a.ids.note(e); each(withoutWords(e)) })
		}
	}
	checked, seen := checkHome(ctx, h)
	var filters findings
	filters.filters(ctx, h)
	f := append(checked.Findings, slices.DeleteFunc(filters.Findings, func(p doctor.Finding) bool { return !p.Wrong() })...) // the hints quote senders
	unsettled := a.slept() || isNetworkError(seen.relay) && !a.hasNetwork()
	echoes := a.echoes(seen)
	for i := range f {
		if p := &f[i]; p.Wrong() {
			p.Unsure = p.Unsure || unsettled && p.Last.IsZero() || slices.Contains(echoes, p.Key)
			p.Text = a.ids.hide(p.Text)
			p.Do = a.ids.hide(p.Do)
			p.Subject = a.ids.hide(p.Subject)
			if p.Key == problemkind.PullTrouble.KeyAbout(handingOver) && !seen.pull.cannotReach() {
				p.Text = "holdmail pull: a program fails, and deliveries wait; holdmail hook log says which"
			}
		}
	}
	f = joinFailing(f)
	if seen.relay != nil {
		f = append(f, doctor.Finding{Text: "what only the relay can report is not tested", Hint: "correct the problem with the relay", Unread: problemkind.Relay})
	}
	return f
}

// joinFailing makes one problem of the hooks that are failing now, under the key that the state of earlier releases has
// for it. It is posted again when more hooks fail.
func joinFailing(all []doctor.Finding) (joined []doctor.Finding) {
	at := -1
	for _, p := range all {
		switch {
		case p.Kind != string(problemkind.PullTrouble) || !strings.HasPrefix(p.Subject, handingOver+" "):
			joined = append(joined, p)
		case at < 0:
			at = len(joined)
			joined = append(joined, *p.About(handingOver).Counting(1))
		case joined[at].Unsure:
			joined[at] = *p.About(handingOver).Counting(1)
		case !p.Unsure:
			joined[at].Count++
			if joined[at].Count <= maxNamed {
				joined[at].Text += ". Also " + p.Text
				joined[at].Do += ". Also " + p.Do
			}
		}
	}
	return joined
}

// echoes returns the keys of the problems that only repeat another one, or concern the alerts themselves.
func (a *homeAlerts) echoes(seen homeResults) []string {
	keys := []string{problemkind.AlertFailed.Key(), problemkind.PullTrouble.KeyAbout(hooksFile)} // this process reads the hooks as pull does
	if seen.relay != nil || seen.pull.Trouble == "" {
		a.troubled = time.Time{}
	} else if a.troubled.IsZero() {
		a.troubled = time.Now()
	}
	goesOn := !seen.pull.Started.IsZero() && !seen.pull.Stopped
	if seen.relay != nil || goesOn && time.Since(a.troubled) < catchUp {
		keys = append(keys, problemkind.PullTrouble.KeyAbout(fetching))
	}
	if seen.badTarget {
		keys = append(keys, seen.unreachable...)
	}
	return keys
}

// sleepDetector returns a function that reports whether the computer has slept since its last call. The monotonic clock
// stands still meanwhile.
func sleepDetector() func() bool {
	last := time.Now()
	return func() bool {
		before := last
		last = time.Now()
		return last.Round(0).Sub(before.Round(0))-last.Sub(before) > 10*time.Second
	}
}

func isNetworkError(err error) bool {
	_, isDNS := errors.AsType[*net.DNSError](err)
	return isDNS || neterr.IsOffline(err)
}

// hasNetwork reports whether an interface is connected and has an address, or whether that cannot be found out.
func hasNetwork() bool {
	all, err := net.Interfaces()
	return err != nil || slices.ContainsFunc(all, func(i net.Interface) bool {
		addresses, _ := i.Addrs()
		return i.Flags&net.FlagRunning != 0 && slices.ContainsFunc(addresses, func(a net.Addr) bool {
			ip, ok := a.(*net.IPNet)
			return ok && ip.IP.IsGlobalUnicast()
		})
	})
}

// hookIDs is a set of the ids of hooks. Findings call a hook without a name by its id, which is a secret.
type hookIDs map[string]bool

// note adds the id of a delivery's hook if the log uses it as the hook's name.
func (ids hookIDs) note(e journal.Entry) {
	if hookhash.Text(e.Hook) == e.HookHash {
		ids[e.Hook] = true
	}
}

var idPattern = lazy.Regexp(`[A-Za-z0-9._~-]+`)

// hide removes the ids from a text.
func (ids hookIDs) hide(text string) string {
	return idPattern().ReplaceAllStringFunc(text, func(word string) string {
		if ids[word] {
			return "(without a name)"
		}
		return word
	})
}

// withoutWords returns a delivery without the answers of its programs, and without errors that may quote them or a URL.
func withoutWords(e journal.Entry) journal.Entry {
	if e.Unverified { // no program has had it
		return e
	}
	e.Targets = slices.Clone(e.Targets)
	for i, t := range e.Targets {
		e.Targets[i].Answer, e.Targets[i].Stderr = "", ""
		switch {
		case isUnreachable(t.Error), t.Status == 0 && timelimit.IsError(t.Error): // these words are pull's own
		case strings.HasPrefix(t.Error, eventfilter.ErrVariable.Error()): // so are these
		case strings.HasPrefix(t.Error, certificateError):
			e.Targets[i].Error = certificateError + certificateFault(t.Error)
		case t.Status == 0:
			e.Targets[i].Error = "see holdmail hook log"
		default:
			e.Targets[i].Error = ""
		}
	}
	return e
}
