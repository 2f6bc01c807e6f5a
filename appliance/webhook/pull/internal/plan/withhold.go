package plan

import (
	"errors"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// withhold ends the tries of a delivery at a target, and gives it a state and a reason there. Only the response of the target
// and the owner's Change end them in another way. While the target has the delivery, withhold does nothing and returns
// false: the rules are applied again after the result.
func (p *Plan) withhold(d *pending, t *journal.Target, state journal.State, reason string) bool {
	if d.isRunningAt(t.To) {
		return false
	}
	t.State, t.Error, t.NextTry = state, reason, time.Time{}
	p.dequeue(d)
	if d.answers(t.To) {
		p.releaseSender(d)
	}
	d.then.report = true
	p.save(d)
	return true
}

const beforeThat = "; before that: "

// withheldText returns why a target does not get an event, and what had become of the event there before.
func withheldText(reason string, t journal.Target) string {
	switch {
	case t.Error != "":
		return reason + beforeThat + t.Error
	case t.Tries == 0 && !t.LastTry.IsZero():
		return reason + "; the program had accepted it before the replay"
	}
	return reason
}

// applyRules applies the hook's current signature check, filter, maximum age and order, in that sequence. If the hook has
// none of the last three, it skips the signature check too. It is called when the delivery or its hook has changed.
func (p *Plan) applyRules(d *pending) {
	rules := p.rules[d.entry.HookHash]
	if !rules.selects() {
		d.filtered, d.line = Filtered{}, ""
		return
	}
	if d.entry.Waits() {
		p.verifyLate(d)
	}
	p.filter(d)
	p.skipFiltered(d)
	p.expire(d)
	if rules.Order == Latest {
		p.keepLatest(d)
	}
}

// Filtered is the result of applying a hook's filter to a request.
type Filtered struct {
	Type      string // the type of the event, or ""
	Skip      error  // says why the request does not pass
	Challenge bool   // marks a sender's check of the URL, to which filter and order do not apply
}

// filter applies the filter of its hook to a delivery, unless the hook is unchanged since the last result.
func (p *Plan) filter(d *pending) {
	if d.line != p.rules[d.entry.HookHash].Line {
		p.setFiltered(d, p.Inspector.Filter(d.entry))
	}
}

func (p *Plan) setFiltered(d *pending, f Filtered) {
	if f.Type != "" {
		d.entry.Type = f.Type
	}
	d.filtered, d.line = Filtered{}, ""
	if rules := p.rules[d.entry.HookHash]; rules.selects() {
		d.filtered, d.line = f, rules.Line
	}
}

// skipFiltered skips a delivery that has failed the filter, except where the owner has chosen it.
func (p *Plan) skipFiltered(d *pending) {
	skipped := false
	for t := range d.waiting() {
		if d.filtered.Skip != nil && !t.Chosen && p.skip(d, t, d.filtered.Skip.Error()) {
			skipped = true
		}
	}
	if skipped {
		p.notify(Info, d, "delivery skipped: it does not pass the filter of its hook")
	}
}

// skip is withhold for the state Skipped.
func (p *Plan) skip(d *pending, t *journal.Target, reason string) bool {
	if !p.withhold(d, t, journal.Skipped, withheldText(reason, *t)) {
		return false
	}
	t.Known, t.Alike = t.Known && t.Marked, t.Alike && t.Marked // a resend must run, unless the target has already received the event
	return true
}

// ErrProbe means that a request is a probe of its sender.
var ErrProbe = errors.New("withheld: it is a probe of the sender, and has no event")

// verifyLate checks the signature of a waiting delivery that has not passed its hook's current check. That happens after a
// replay, or if verify= was set after the delivery arrived.
func (p *Plan) verifyLate(d *pending) {
	rules, served := p.rules[d.entry.HookHash]
	switch {
	case !served && d.entry.Unverified:
		p.setUnverified(d, errors.New("its signature cannot be checked, because its hook was removed"))
	case rules.Verify == "" && d.entry.Unverified:
		d.entry.Unverified = false // the owner wants no check any more
	case rules.Verify == "" || rules.Verify == d.entry.Verified:
		return
	default:
		if err := p.verifySaved(d, rules.Verify); err != nil {
			p.setUnverified(d, err)
		}
	}
	p.unsavedDigests[d] = true
	p.save(d)
}

// setUnverified sets a delivery aside for all targets that it waits for. It keeps the request, because the secret may be
// mistyped or rotated. A probe, such as one that came before its hook named the sender, is no failure.
func (p *Plan) setUnverified(d *pending, cause error) {
	d.entry.Verified, d.entry.Unverified = "", true
	isProbe := errors.Is(cause, ErrProbe)
	if !isProbe {
		p.notify(Warn, d, "delivery set aside: "+cause.Error())
	}
	for i := range d.entry.Targets {
		switch t := &d.entry.Targets[i]; {
		case isProbe && t.State != journal.Accepted:
			p.withhold(d, t, journal.Repeat, cause.Error())
		case t.State == journal.Waiting:
			p.withhold(d, t, journal.SetAside, cause.Error())
		}
	}
}

// verifySaved checks the request of a delivery. It withholds the request from the targets that have had it as another delivery.
func (p *Plan) verifySaved(d *pending, sender string) error {
	id, err := p.Inspector.Verify(d.entry)
	if err != nil {
		return err
	}
	p.filter(d)
	id = id.OfSaved(d.entry.Digests, d.filtered.Skip != nil)
	for i := range d.entry.Targets {
		t := &d.entry.Targets[i]
		isOpen := t.State == journal.Waiting || t.State == journal.SetAside
		if !isOpen || t.Known || t.Extra {
			continue
		}
		fresh, err := id.Target(t.To, p.isKnownTo)
		if err != nil {
			return err
		}
		t.Known, t.Alike, t.Marked = fresh.Known, fresh.Alike, t.Marked || fresh.Marked
		if fresh.State == journal.Repeat && p.withhold(d, t, fresh.State, fresh.Error) {
			*t = fresh
		}
	}
	d.entry.Verified, d.entry.Unverified = sender, false
	p.earlier.SetEvent(&d.entry, id)
	digests := id.Digests()
	others := slices.DeleteFunc(slices.Clone(d.entry.Digests), func(digest [32]byte) bool { return slices.Contains(digests, digest) })
	d.entry.Digests = append(digests, others[:min(len(others), journal.MaxDigests-len(digests))]...)
	return nil
}
