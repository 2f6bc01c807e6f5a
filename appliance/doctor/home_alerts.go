package doctor

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/kinds"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// catchUp is how long pull may take to notice that its relay is back: a pause and a poll.
const catchUp = 2 * time.Minute

// HomeAlerts returns the checks of Home for a Watch in holdmail pull. Their findings have no id of a hook, and no words of
// a program or a sender. A fault gives one problem, and a computer that wakes up or has no network gives none.
func HomeAlerts(h HomeComputer) func(context.Context) []Finding {
	return (&homeAlerts{h: h, ids: hookIDs{}, slept: sleepDetector(), hasNetwork: hasNetwork}).check
}

// homeAlerts has what the checks for alerts remember.
type homeAlerts struct {
	h          HomeComputer
	ids        hookIDs     // also of hooks that were removed
	slept      func() bool // since the last call
	hasNetwork func() bool
	troubled   time.Time // since when pull has had trouble although the relay answers
}

func (a *homeAlerts) check(ctx context.Context) []Finding {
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
	f, seen := checkHome(ctx, h)
	unsettled := a.slept() || isNetworkError(seen.relay) && !a.hasNetwork()
	echoes := a.echoes(seen)
	for i := range f {
		if p := &f[i]; p.Wrong() {
			p.unsure = p.unsure || unsettled && p.Last.IsZero() || slices.Contains(echoes, p.Key)
			p.Text = a.ids.hide(p.Text)
			p.Do = a.ids.hide(p.Do)
			p.Subject = a.ids.hide(p.Subject)
			if p.Key == kinds.PullTrouble.KeyAbout(handingOver) && !seen.pull.cannotReach() {
				p.Text = "holdmail pull: a program fails, and deliveries wait; holdmail hook log says which"
			}
		}
	}
	f = joinFailing(f)
	if seen.relay != nil {
		f = append(f, Finding{Text: "what only the relay can report is not tested", Hint: "correct the problem with the relay", unread: kinds.Relay})
	}
	return f
}

// joinFailing makes one problem of the hooks that are failing now, under the key that the state of earlier releases has
// for it. It is posted again when more hooks fail.
func joinFailing(all findings) (joined findings) {
	at := -1
	for _, p := range all {
		switch {
		case p.Kind != string(kinds.PullTrouble) || !strings.HasPrefix(p.Subject, handingOver+" "):
			joined = append(joined, p)
		case at < 0:
			at = len(joined)
			joined = append(joined, *p.about(handingOver).counting(1))
		case joined[at].unsure:
			joined[at] = *p.about(handingOver).counting(1)
		case !p.unsure:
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
	keys := []string{kinds.AlertFailed.Key(), kinds.PullTrouble.KeyAbout(hooksFile)} // this process reads the hooks as pull does
	if seen.relay != nil || seen.pull.Trouble == "" {
		a.troubled = time.Time{}
	} else if a.troubled.IsZero() {
		a.troubled = time.Now()
	}
	goesOn := !seen.pull.Started.IsZero() && !seen.pull.Stopped
	if seen.relay != nil || goesOn && time.Since(a.troubled) < catchUp {
		keys = append(keys, kinds.PullTrouble.KeyAbout(fetching))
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
	return isDNS || outgoing.IsOffline(err)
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
