package pull

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/doubt"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// A script that gets pushes usually deploys them, so the retry of an old push would undo a newer one. If the hook has no
// order, a failed push is therefore superseded once the script has accepted later pushes to all of its refs. If only some of
// them have moved, it is set aside, because the others may still need it.

// push identifies the push that a delivery reports. It has no refs for any other event.
type push struct {
	id   [sha256.Size]byte // it is equal in a sender's resends
	refs refSet
}

// refSet has sorted digests, each of a path of the hook, a repository and a ref.
type refSet []uint64

func (s refSet) without(other refSet) refSet {
	return slices.DeleteFunc(slices.Clone(s), func(ref uint64) bool {
		_, found := slices.BinarySearch(other, ref)
		return found
	})
}

func (s refSet) overlaps(other refSet) bool { return len(s.without(other)) < len(s) }

// pushOf returns the push of a delivery. It reads the request only once.
func (p *Pull) pushOf(d *pending) push {
	if d.push != nil {
		return *d.push
	}
	d.push = &push{}
	r := d.request
	if r == nil {
		saved, _, _ := p.openSaved(&d.entry) // a request that cannot be read is no push
		r = &saved
	}
	found, path := signature.PushOf(*r), orderPathOf(d.entry)
	if len(found.Refs) == 0 {
		return *d.push
	}
	place := digestOf(path, found.Repository)
	for _, ref := range found.Refs {
		sum := digestOf(string(place[:]), ref)
		d.push.refs = append(d.push.refs, binary.BigEndian.Uint64(sum[:]))
	}
	slices.Sort(d.push.refs)
	d.push.id = digestOf(path, found.ID, d.entry.Trial, string(r.Body))
	return *d.push
}

func digestOf(parts ...string) [sha256.Size]byte {
	d := sha256.New()
	for _, part := range parts {
		writeWithLength(d, part)
	}
	return [sha256.Size]byte(d.Sum(nil))
}

// openPush is a push that a script has not accepted.
type openPush struct {
	first      uint64            // the number of its first delivery, which gives its resends their place too
	deliveries map[string]uint64 // maps their ids to their numbers
	refs       refSet
	current    refSet // the refs to which the script has accepted no later push
}

// isOutdated reports whether a run of the push could undo a later one.
func (o *openPush) isOutdated() bool { return len(o.current) < len(o.refs) }

// openPushes has the open pushes of a queue, by their ids. It is rebuilt from the log, and never saved.
type openPushes map[[sha256.Size]byte]*openPush

// add records a delivery that the script has not accepted.
func (all openPushes) add(e *journal.Entry, p push) *openPush {
	if all[p.id] == nil {
		all[p.id] = &openPush{first: e.Number, deliveries: map[string]uint64{}, refs: p.refs, current: p.refs}
	}
	all[p.id].deliveries[e.ID] = e.Number
	return all[p.id]
}

// accept records a delivery that the script has accepted, and returns the earlier pushes that it makes outdated.
func (all openPushes) accept(e *journal.Entry, p push) (outdated []*openPush) {
	number := e.Number
	if own := all[p.id]; own != nil {
		number = own.first
		delete(own.deliveries, e.ID)
		if len(own.deliveries) == 0 {
			delete(all, p.id)
		}
	}
	if e.Trial != "" {
		return nil
	}
	for _, o := range all {
		if o.first < number && o.refs.overlaps(p.refs) {
			o.current = o.current.without(p.refs)
			outdated = append(outdated, o)
		}
	}
	return outdated
}

// isDeploy reports whether a delivery is a push for a script whose hook has no order.
func (p *Pull) isDeploy(q *targetQueue, d *pending) bool {
	if p.hooks.served[q.hookHash].Order != "" {
		return false
	}
	handler, err := p.Targets(q.to)
	_, isScript := handler.(script)
	return err == nil && isScript && len(p.pushOf(d).refs) > 0
}

// openPushesOf returns the open pushes of a queue. It reads them from the log if the queue lacks them.
func (p *Pull) openPushesOf(q *targetQueue) openPushes {
	if q.pushes != nil {
		return q.pushes
	}
	q.pushes = openPushes{}
	for e, err := range p.Journal.OfHook(q.hookHash) {
		if err != nil {
			p.fail(err)
			break
		}
		p.addLogged(q, cmp.Or(p.pending[e.ID], &pending{entry: e}))
	}
	return q.pushes
}

// addLogged adds a delivery of the log to q.pushes. The caller adds them from oldest to newest.
func (p *Pull) addLogged(q *targetQueue, d *pending) {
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
	case isOpen && len(p.pushOf(d).refs) > 0:
		o := q.pushes.add(&d.entry, p.pushOf(d))
		if t.State == journal.Superseded { // the later push may have left the log
			o.current = nil
		}
	}
}

// notePush records the saved result of a try. If the script has accepted a push, it withholds those that are outdated now.
func (p *Pull) notePush(q *targetQueue, d *pending, state journal.State) {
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
func (p *Pull) checkPush(q *targetQueue, d *pending) {
	if t := d.target(q.to); t == nil || !p.isDeploy(q, d) || t.Chosen {
		return
	}
	if o := p.openPushesOf(q)[p.pushOf(d).id]; o != nil && o.isOutdated() {
		p.withholdPush(d, q.to, o)
	}
}

// withholdPush ends the tries of a delivery of an outdated push at a target. A replay by id gets one try first, and a wrong
// signature stays a failure.
func (p *Pull) withholdPush(d *pending, to string, o *openPush) {
	t := cmp.Or(d.target(to), d.targetIn(journal.SetAside, to), d.targetIn(journal.Refused, to))
	if t == nil || d.entry.Unverified || (t.Chosen && t.Tries == 0) {
		return
	}
	switch log := p.Log.With("id", d.entry.ID, "hook", d.entry.Hook); {
	case len(o.current) == 0:
		t.State, t.Error = journal.Superseded, withheldText("a later push to the same ref has succeeded", *t)
		log.Info("delivery superseded by a later push")
	case t.State == journal.Waiting:
		reason := fmt.Sprintf("%s; to run it anyway: holdmail hook replay %d", doubt.Push, d.entry.Number)
		t.State, t.Error, t.Retry = journal.SetAside, withheldText(reason, *t), ""
		log.Error("delivery set aside: " + reason)
	default:
		return
	}
	t.NextTry = time.Time{}
	if p.pending[d.entry.ID] == nil {
		p.addPending(d) // it is pending until it is saved
	}
	p.saveWithheld(d)
}

// yieldsToFix reports whether d is the retry of a push, and one of the deliveries behind it would make it outdated.
func (p *Pull) yieldsToFix(q *targetQueue, d *pending, behind []*pending) bool {
	if t := d.target(q.to); t == nil || t.Tries == 0 || !p.isDeploy(q, d) {
		return false
	}
	return slices.ContainsFunc(behind, func(fix *pending) bool {
		return fix.entry.Trial == "" && compareArrival(d, fix) < 0 && p.pushOf(d).refs.overlaps(p.pushOf(fix).refs)
	})
}

// forgetPushes removes the deliveries that have left the log from the open pushes.
func (p *Pull) forgetPushes() {
	hasLeft := func(_ string, number uint64) bool {
		_, err := p.Journal.Find(number)
		return err != nil
	}
	for _, q := range p.queues {
		maps.DeleteFunc(q.pushes, func(_ [sha256.Size]byte, o *openPush) bool {
			maps.DeleteFunc(o.deliveries, hasLeft)
			return len(o.deliveries) == 0
		})
	}
}
