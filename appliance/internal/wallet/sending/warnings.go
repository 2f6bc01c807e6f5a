package sending

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
)

// shortIDLength is how many characters of its id name a letter.
const shortIDLength = 8

func dateOf(t time.Time) string { return t.Local().Format("2006-01-02 at 15:04 MST") }

func (e entry) recipient() string { return cmp.Or(e.Name, string(e.To)) }

// String names a letter in a sentence.
func (e entry) String() string {
	return fmt.Sprintf("the message %s of %s to %s", e.ID[:shortIDLength], dateOf(e.Since), e.recipient())
}

// String says what waits, until when and why.
func (d delay) String() string {
	first := d.left[0]
	if len(d.left) == 1 {
		return fmt.Sprintf("%s waits in the outbox until %s: %v", first, dateOf(first.Until()), d.cause)
	}
	return fmt.Sprintf("%d messages to %s wait in the outbox, the oldest until %s: %v", len(d.left), first.recipient(), dateOf(first.Until()), d.cause)
}

// WarnOfWaiting names the letters that still wait, for a command that ends. It tries none.
func (p Retrier) WarnOfWaiting() {
	cause := errors.New("nothing is sent while no command runs; for another attempt, run: " + p.sendCommand())
	queues, _ := p.pruneAndQueueEntries(p.entries()) // the command has given the other warnings
	for _, q := range queues {
		delay{left: q, cause: cause}.warn(p.notify)
	}
}

func (p Retrier) interruptionText(e entry) string {
	command := "its command"
	if e.Options.Proxied {
		command += " with HTTPS_PROXY"
	}
	return fmt.Sprintf("%s was interrupted, and may not have arrived: repeat %s to send it, or run: %s", e, command, p.cancelCommand(e))
}

func (p Retrier) damageText(e entry) string {
	if e.ID == "" {
		return fmt.Sprintf("the outbox cannot be read, so its messages are not sent: %v", e.err)
	}
	return fmt.Sprintf("a message in the outbox is not sent, because %v; to remove it, run: %s", e.err, p.cancelCommand(e))
}

// givenUpTexts returns one warning for all letters that outbox lists as given up, or none.
func (p Retrier) givenUpTexts(entries []entry) []string {
	givenUp := slices.DeleteFunc(slices.Clone(entries), func(e entry) bool { return e.State != outbox.GivenUp || e.IsForgotten() })
	if len(givenUp) == 0 {
		return nil
	}
	what := "a message to " + givenUp[0].recipient() + " was"
	if len(givenUp) > 1 {
		what = fmt.Sprint(len(givenUp), " messages were")
	}
	return []string{fmt.Sprintf(`%s given up, and may not have arrived: see "holdmail outbox%s"; to end this warning, run: %s`,
		what, p.outboxFlag(), p.CancelCommand(allGivenUp))}
}

// withCancelAdvice adds the cancel command to the error of a waiting letter that may never be accepted.
func (p Retrier) withCancelAdvice(err error, e entry) error {
	return notice.WithAdvice(err, "; to end its tries, run: "+p.cancelCommand(e))
}

// revivalAdvice returns the clause that says how to try a given-up letter again, or "" if that is not possible.
func (p Retrier) revivalAdvice(l outbox.Letter) string {
	if !l.IsRevivable() {
		return ""
	}
	return fmt.Sprintf("; to try it again before %s, run: holdmail outbox --send %s%s", dateOf(l.Until()), l.ID[:shortIDLength], p.outboxFlag())
}

func (p Retrier) sendCommand() string { return "holdmail outbox --send" + p.outboxFlag() }

func (p Retrier) cancelCommand(e entry) string { return p.CancelCommand(e.ID[:shortIDLength]) }

// CancelCommand returns the command that cancels letters, given their ids as outbox lists them.
func (p Retrier) CancelCommand(ids ...string) string {
	return "holdmail outbox --cancel " + strings.Join(ids, " --cancel ") + p.outboxFlag()
}

// outboxFlag returns the flag with which the command outbox finds the same letters, with a space before it, or "".
func (p Retrier) outboxFlag() string {
	usual, _ := wallet.IdentityFile("")
	switch {
	case p.mail != "":
		return " --mail " + terminal.ShellWord(p.mail)
	case p.identityFile != usual:
		return " --identity " + terminal.ShellWord(p.identityFile)
	}
	return ""
}

// outage collects the letters that wait because Tor or another proxy is down, so that a command warns of them once.
type outage struct {
	notify notice.Func

	mu      sync.Mutex // guards the rest
	waiting []delay
	late    []delay // letters skipped at the --retry deadline, perhaps because of the outage
	warned  bool
}

// withOutage returns a Retrier that collects proxy failures, and a function that gives one warning for them. If p already
// collects them, the function does nothing, and the outer caller warns.
func (p Retrier) withOutage() (_ Retrier, tell func()) {
	if p.outage != nil {
		return p, func() {}
	}
	p.outage = &outage{notify: p.notify}
	return p, p.outage.warn
}

// waitsForProxy reports whether the last attempt of a letter has not reached its proxy.
func (e entry) waitsForProxy() bool { return cli.ProxyOutage(e.cause) != nil }

// report warns about a queue's unsent letters. Letters that may be waiting for a proxy are collected for warn instead.
func (o *outage) report(left queue) {
	isKept := func(e entry) bool { return e.waitsForProxy() || errors.Is(e.cause, errLate) }
	kept := delayOf(slices.DeleteFunc(slices.Clone(left), func(e entry) bool { return !isKept(e) }))
	isDown := slices.ContainsFunc(left, entry.waitsForProxy)
	if !isDown && len(kept.left) < len(left) {
		delayOf(left).warn(o.notify)
		return
	}
	delayOf(slices.DeleteFunc(slices.Clone(left), isKept)).warn(o.notify)
	o.mu.Lock()
	defer o.mu.Unlock()
	if isDown {
		o.waiting = append(o.waiting, kept)
	} else {
		o.late = append(o.late, kept)
	}
}

// warn warns of the letters that report has kept. It warns of an outage only once, until end is called.
func (o *outage) warn() {
	o.mu.Lock()
	defer o.mu.Unlock()
	waiting, late := o.waiting, o.late
	o.waiting, o.late = nil, nil
	if len(waiting) == 0 {
		for _, d := range late {
			d.warn(o.notify)
		}
		return
	}
	if !o.warned {
		o.warned = true
		o.notify.Give(notice.Waiting, "%s", outageText(slices.Concat(waiting, late)))
	}
}

// end marks the outage as over, so that the next one gets its own warning.
func (o *outage) end() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.warned = false
}

// outageText says what waits and why. The first delay has a letter that waits for a proxy.
func outageText(delays []delay) string {
	var all queue
	recipients := map[string]bool{}
	for _, d := range delays {
		for _, e := range d.left {
			all = append(all, e)
			recipients[e.queueName()] = true
		}
	}
	why := all[slices.IndexFunc(all, entry.waitsForProxy)].cause
	slices.SortStableFunc(all, func(a, b entry) int { return a.Since.Compare(b.Since) })
	if len(recipients) == 1 {
		return delay{left: all, cause: why}.String()
	}
	return fmt.Sprintf("%d messages to %d recipients wait in the outbox, the oldest until %s: %v",
		len(all), len(recipients), dateOf(all[0].Until()), cli.ProxyOutage(why))
}
