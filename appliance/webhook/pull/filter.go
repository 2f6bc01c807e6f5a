package pull

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/eventfilter"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// checkFilter returns an error if the hook names types that its events cannot have.
func (h Hook) checkFilter() error {
	sender, err := signature.Of(h.Verify)
	switch {
	case len(h.On) == 0:
		return nil
	case err != nil:
		return errors.New("on= needs verify=, which names the sender")
	case !sender.HasTypes():
		return fmt.Errorf("--on cannot be used with %s, which names no type of event; in the hooks file, that option is on=", sender.Name)
	}
	return nil
}

func (h Hook) filter() eventfilter.Filter {
	return eventfilter.Filter{On: h.On, If: h.If, Match: h.Match, Unless: h.Unless}
}

// isChallenge reports whether a request is a sender's check of the URL, which the program must answer.
func (h Hook) isChallenge(r webhook.Request) bool {
	var sender signature.Sender // it knows the challenges of all senders
	if h.Verify != "" {
		sender, _ = signature.Of(h.Verify)
	}
	return sender.IsChallenge(r)
}

// hasRules reports whether a hook has a filter, an order or a maximum age.
func (h Hook) hasRules() bool { return !h.filter().IsEmpty() || h.Order != "" || h.MaxAge > 0 }

// filterResult is the result of applying a hook's filter to a request.
type filterResult struct {
	line      string // the Hook.Line that produced this result, or "" if no filter has run
	skip      error  // says why the request does not pass
	challenge bool   // marks a sender's check of the URL, to which filter and order do not apply
}

// runFilter records the type of an event, and the result of its hook's filter.
func (p *Pull) runFilter(d *pending, hook Hook, r webhook.Request) {
	d.filtered = filterResult{}
	if hook.Verify == "" && !hook.hasRules() {
		return
	}
	sender, _ := signature.Of(hook.Verify) // the zero Sender has no types
	types := sender.Types(r)
	if len(types) > 0 {
		d.entry.Type = types[0]
	}
	if !hook.hasRules() {
		return
	}
	d.filtered = filterResult{line: hook.Line(), challenge: sender.IsChallenge(r)}
	if !d.filtered.challenge {
		d.filtered.skip = hook.filter().Check(types, r.Body)
	}
}

// runFilterOnSaved filters a delivery by its request in the journal, unless the hook is unchanged since the last result. A
// request that cannot be read passes, and is set aside when its turn comes.
func (p *Pull) runFilterOnSaved(d *pending, hook Hook) {
	if d.filtered.line == hook.Line() {
		return
	}
	d.filtered = filterResult{}
	if request, _, err := p.openSaved(&d.entry); err == nil {
		p.runFilter(d, hook, request)
	}
}

// applyRules applies the hook's current signature check, filter, maximum age and order, in that sequence. If the hook has
// none of the last three, it skips the signature check too. It is called when the delivery or its hook has changed.
func (p *Pull) applyRules(d *pending) {
	hook := p.hooks.served[d.entry.HookHash]
	if !hook.hasRules() {
		d.filtered = filterResult{}
		return
	}
	if d.entry.Waits() {
		p.verifyLate(d)
	}
	p.runFilterOnSaved(d, hook)
	if d.filtered.skip != nil {
		p.skip(d)
	}
	p.expire(d)
	if hook.Order == latest {
		p.keepLatest(d)
	}
}

// skip marks d, which has failed the filter, as skipped at each waiting target that is neither Chosen nor running.
func (p *Pull) skip(d *pending) {
	skipped := false
	for i := range d.entry.Targets {
		t := &d.entry.Targets[i]
		if t.State == journal.Waiting && !t.Chosen && !d.progress(t.To).running {
			skipTarget(t, d.filtered.skip.Error())
			skipped = true
		}
	}
	if skipped {
		p.Log.Info("delivery skipped: it does not pass the filter of its hook", "id", d.entry.ID, "hook", d.entry.Hook)
		p.saveWithheld(d)
	}
}

func skipTarget(t *journal.Target, reason string) {
	t.State, t.Error, t.NextTry = journal.Skipped, withheldText(reason, *t), time.Time{}
	t.Known, t.Alike = t.Known && t.Marked, t.Alike && t.Marked // a resend must run, unless the target has already received the event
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

// saveWithheld dequeues and saves a delivery that was withheld from some targets. If the first target is among them, a
// waiting sender gets a plain 200.
func (p *Pull) saveWithheld(d *pending) {
	p.dequeue(d)
	if d.live && d.entry.Targets[0].State != journal.Waiting {
		p.releaseSender(d)
	}
	p.save(d, func() { p.reportResult(d) })
}
