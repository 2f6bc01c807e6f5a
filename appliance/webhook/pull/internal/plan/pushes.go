package plan

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/hooks/doubt"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/identity"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// A script that gets pushes usually deploys them, so the retry of an old push would undo a newer one. If the hook has no
// order, a failed push is therefore superseded once the script has accepted later pushes to all of its refs. If only some of
// them have moved, it is set aside, because the others may still need it.

// pushOf returns the push of a delivery. It reads the request only once.
func (p *Plan) pushOf(d *pending) identity.Push {
	if d.push == nil {
		r := d.request
		if r == nil {
			r = new(p.Inspector.Request(d.entry))
		}
		d.push = new(identity.PushOf(*r, orderPathOf(d.entry), d.entry.Trial))
	}
	return *d.push
}

// openPush is a push that a script has not accepted.
type openPush struct {
	first      uint64            // the number of its first delivery, which gives its resends their place too
	deliveries map[string]uint64 // maps their ids to their numbers
	refs       identity.Refs
	current    identity.Refs // the refs to which the script has accepted no later push
	marked     bool          // a delivery is Outdated: the later push may have left the log
}

// isOutdated reports whether a run of the push could undo a later one.
func (o *openPush) isOutdated() bool { return o.marked || len(o.current) < len(o.refs) }

// openPushes has the open pushes of a queue, by their ids. It is rebuilt from the log, and never saved.
type openPushes map[[sha256.Size]byte]*openPush

// add records a delivery that the script has not accepted.
func (all openPushes) add(e *journal.Entry, p identity.Push) *openPush {
	if all[p.ID] == nil {
		all[p.ID] = &openPush{first: e.Number, deliveries: map[string]uint64{}, refs: p.Refs, current: p.Refs}
	}
	all[p.ID].deliveries[e.ID] = e.Number
	return all[p.ID]
}

// accept records a delivery that the script has accepted, and returns the earlier pushes that it makes outdated.
func (all openPushes) accept(e *journal.Entry, p identity.Push) (outdated []*openPush) {
	number := e.Number
	if own := all[p.ID]; own != nil {
		number = own.first
		delete(own.deliveries, e.ID)
		if len(own.deliveries) == 0 {
			delete(all, p.ID)
		}
	}
	if e.Trial != "" {
		return nil
	}
	for _, o := range all {
		if o.first < number && o.refs.Overlaps(p.Refs) {
			o.current = o.current.Without(p.Refs)
			outdated = append(outdated, o)
		}
	}
	slices.SortFunc(outdated, func(a, b *openPush) int { return cmp.Compare(a.first, b.first) })
	return outdated
}

// isDeploy reports whether a delivery is a push for a script whose hook has no order.
func (p *Plan) isDeploy(q *queue, d *pending) bool {
	return p.rules[q.hookHash].Order == "" && p.Inspector.Kind(q.to) == Script && len(p.pushOf(d).Refs) > 0
}

// openPushesOf returns the open pushes of a queue. It reads them from the log if the queue lacks them.
func (p *Plan) openPushesOf(q *queue) openPushes {
	if q.pushes != nil {
		return q.pushes
	}
	q.pushes = openPushes{}
	for e, err := range p.History.OfHook(q.hookHash) {
		if err != nil {
			p.fail(err)
			break
		}
		p.addLogged(q, cmp.Or(p.pending[e.ID], &pending{entry: e}))
	}
	return q.pushes
}

// addLogged adds a delivery of the log to q.pushes. The caller adds them from oldest to newest.
func (p *Plan) addLogged(q *queue, d *pending) {
	i := slices.IndexFunc(d.entry.Targets, func(t journal.Target) bool { return t.To == q.to })
	if i < 0 {
		return
	}
	t := d.entry.Targets[i]
	hasFailed := t.Failed() && !d.entry.Unverified
	isOpen := t.State == journal.Waiting || t.State == journal.Superseded || hasFailed
	switch {
	case t.State == journal.Accepted && len(q.pushes) > 0:
		q.pushes.accept(&d.entry, p.pushOf(d))
	case isOpen && len(p.pushOf(d).Refs) > 0:
		o := q.pushes.add(&d.entry, p.pushOf(d))
		o.marked = o.marked || t.Outdated
		if t.State == journal.Superseded { // the later push may have left the log
			o.current = nil
		}
	}
}

// notePush records the saved result of a try. If the script has accepted a push, it withholds those that are outdated now.
func (p *Plan) notePush(q *queue, d *pending, state journal.State) {
	if !p.isDeploy(q, d) {
		return
	}
	if state != journal.Accepted {
		p.openPushesOf(q).add(&d.entry, p.pushOf(d))
		return
	}
	for _, o := range p.openPushesOf(q).accept(&d.entry, p.pushOf(d)) {
		for id, number := range o.deliveries {
			if old := p.current(&pending{entry: journal.Entry{ID: id, Number: number}}); old != nil {
				p.withholdPush(old, q.to, o)
			}
		}
	}
}

// checkPush withholds a delivery that is about to run if its push is outdated, as a replay or a resend can be. The owner's
// replay by id runs.
func (p *Plan) checkPush(q *queue, d *pending) {
	if t := d.target(q.to); t == nil || !p.isDeploy(q, d) || t.Chosen {
		return
	}
	if o := p.openPushesOf(q)[p.pushOf(d).ID]; o != nil && o.isOutdated() {
		p.withholdPush(d, q.to, o)
	}
}

// withholdPush ends the tries of a delivery of an outdated push at a target. A replay by id gets one try first, and a wrong
// signature stays a failure.
func (p *Plan) withholdPush(d *pending, to string, o *openPush) {
	t := cmp.Or(d.target(to), d.targetIn(journal.SetAside, to), d.targetIn(journal.Refused, to))
	if t == nil || d.entry.Unverified || (t.Chosen && t.Tries == 0) {
		return
	}
	t.Outdated = true
	reason := fmt.Sprintf("%s; to run it anyway: holdmail hook replay %d", doubt.Push, d.entry.Number)
	switch {
	case len(o.current) == 0:
		if p.withhold(d, t, journal.Superseded, withheldText("a later push to the same ref has succeeded", *t)) {
			p.notify(Info, d, "delivery superseded by a later push")
		}
	case t.State != journal.Waiting:
		p.save(d)
	case p.withhold(d, t, journal.SetAside, withheldText(reason, *t)):
		t.Retry = ""
		p.notify(Error, d, "delivery set aside: "+reason)
	}
}

// yieldsToFix reports whether j is the retry of a push, and one of the jobs behind it is ready and would make it outdated.
func (p *Plan) yieldsToFix(j *job, behind []*job) bool {
	if j.target().Tries == 0 || !p.isDeploy(j.q, j.d) {
		return false
	}
	return slices.ContainsFunc(behind, func(fix *job) bool {
		isLater := fix.d.entry.Trial == "" && compareArrival(j.d, fix.d) < 0
		return isLater && p.isReady(fix) && p.pushOf(j.d).Refs.Overlaps(p.pushOf(fix.d).Refs)
	})
}

// forgetPushes removes the deliveries that have left the log from the open pushes.
func (p *Plan) forgetPushes() {
	hasLeft := func(_ string, number uint64) bool {
		_, err := p.History.Find(number)
		return err != nil
	}
	for _, q := range p.queues {
		maps.DeleteFunc(q.pushes, func(_ [sha256.Size]byte, o *openPush) bool {
			maps.DeleteFunc(o.deliveries, hasLeft)
			return len(o.deliveries) == 0
		})
	}
}
