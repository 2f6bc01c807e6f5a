package pull

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// hookGrace is how long deliveries wait for a hook that was removed from the hooks:
// an editor may have emptied the file for a moment.
const hookGrace = 10 * time.Minute

// arrival is what pull did with a delivery from the relay.
type arrival int

const (
	taken      arrival = iota // it has been or will be acknowledged to the relay
	left                      // it stays at the relay, which hands it out again
	unreadable                // it cannot be decrypted, and is dropped
)

// arrive decides what to do with a delivery from the relay. It protects the targets from a relay
// that hands out a delivery again, under the same id or another one.
func (p *Pull) arrive(s *sealed) arrival {
	known, err := p.acknowledgeKnown(s.ID)
	if err != nil {
		p.fail(err)
		return left
	}
	if known {
		return taken
	}
	if s.err != nil {
		p.drop(s.ID, "it cannot be decrypted with this computer's key", "cause", s.err)
		return unreadable
	}
	hook, served := p.hooks.served[s.Hook]
	dated := p.dateOf(s, hook, s.request)
	switch r, refused := p.checkTime(s, dated); {
	case refused:
		p.refuse(s.ID, r)
		return left
	case !served && p.Now().Sub(p.hooks.changed) < hookGrace:
		return left
	case !served:
		p.drop(s.ID, "its hook was removed")
		return taken
	}
	delete(p.refused, s.ID)
	return p.admit(s, dated.Time, hook, s.path, s.request)
}

// acknowledgeKnown reports whether a delivery was already received. If so, it acknowledges the delivery again, unless the
// first acknowledgement is still to come.
func (p *Pull) acknowledgeKnown(id string) (known bool, err error) {
	if d := p.pending[id]; d != nil {
		if !d.live && !d.changed {
			p.acknowledge(id, nil)
		}
		return true, nil
	}
	known, err = p.Journal.Seen(id)
	if known {
		p.acknowledge(id, nil)
	}
	return known, err
}

func (p *Pull) drop(id, reason string, details ...any) {
	p.Log.With("id", id).Warn("delivery dropped: "+reason, details...)
	p.acknowledge(id, nil)
}

// admit makes a delivery pending, unless the journal is full. path is the part of the
// path below the hook, as the sender wrote it.
func (p *Pull) admit(s *sealed, dated time.Time, hook Hook, path string, request webhook.Request) arrival {
	if err := cmp.Or(p.checkHold(s), p.fitsAhead(s.received())); err != nil {
		return p.leaveAtRelay(s, hook.Order != "", err)
	}
	// With the order "latest", a full log still takes a delivery that does not wait, replaces one that does, or is the owner's test.
	full := p.fits(s.Hook, int64(len(s.Sealed)))
	if full != nil && (hook.Order != latest || !errors.Is(full, journal.ErrLogFull)) {
		return p.leaveAtRelay(s, hook.Order != "", full)
	}
	d := &pending{request: &request, fetched: true, urgent: p.isUrgent(s), entry: journal.Entry{
		ID: s.ID, Received: s.received(), Arrived: p.latestNow(), HookHash: s.Hook, Hook: hook.Name, Method: request.Method,
		Path: withQuery(path, request), Size: int64(len(request.Body)), Sealed: s.Sealed, Trial: trialOf(p.Key, hook, request),
	}}
	d.waited, _ = s.waited()
	if d.waited <= time.Since(p.began) { // relays that share Redis also call a delivery live that came before this run
		d.answerBy = p.polls.asked.Add(p.polls.took + hook.deadlineFor(request) - d.waited)
	}
	if hook.MaxAge > 0 {
		p.noteAge(&d.entry, s)
	}
	d.entry.Challenge = hook.isChallenge(request)
	p.runFilter(d, hook, request)
	if !dated.Equal(s.received()) {
		d.entry.Signed = dated
	}
	var err error
	if d.path, err = hook.route(path); err != nil {
		if errors.Is(err, errOutside) && hook.Verify == "" { // with verify=, a replay identifies it
			clean, _ := Hook{Paths: []string{"/"}}.route(path) // only the prefixes have refused it
			p.earlier.setEvent(&d.entry, identify(hook, clean, request).withContent(hook, &d.entry, path, request))
		}
		p.refusePath(d, hook, s.Live, err)
		return taken // a refusal is a result too: the relay need not offer it again
	}
	id := identify(hook, d.path, request)
	if hook.Verify != "" {
		unchecked := id
		switch id, err = hook.verify(p.base, request, path, dated); {
		case errors.Is(err, errProbe):
			p.answerProbe(d)
			return taken
		case err != nil:
			p.refuseSignature(d, hook, s.Live, err)
			return taken
		}
		d.entry.Verified = hook.Verify
		id.former = append(id.former, unchecked.proofs()...) // the same request may have come before the hook had verify=
	}
	id = id.withContent(hook, &d.entry, path, request)
	d.entry.Digests = id.digests
	p.earlier.setEvent(&d.entry, id)
	for _, to := range hook.targets() {
		t, err := p.initialTarget(to, id)
		if err != nil {
			p.fail(err)
			return left
		}
		t.Marked = t.Marked || p.mayHaveRun(s, hook, t)
		d.entry.Targets = append(d.entry.Targets, t)
	}
	if full != nil && d.entry.Waits() && d.filtered.skip == nil && d.entry.Trial == "" && !p.replacesOne(d) {
		return p.leaveAtRelay(s, d.supersedesOlder() && !d.entry.IsVisit(), full)
	}
	p.noteResend(d)
	p.addPending(d)
	p.begin(d, s.Live)
	return taken
}

func withQuery(path string, r webhook.Request) string {
	if query := r.Query(); query != "" {
		return path + "?" + query
	}
	return path
}

// refusePath records a 404 for a delivery whose path the hook does not accept.
func (p *Pull) refusePath(d *pending, hook Hook, live bool, cause error) {
	p.Log.Warn("delivery refused: "+cause.Error(), "id", d.entry.ID, "hook", hook.Name)
	for _, to := range hook.targets() {
		d.entry.Targets = append(d.entry.Targets, journal.Target{To: to, State: journal.Refused, Status: http.StatusNotFound, Error: cause.Error()})
	}
	p.settleAtOnce(d, live, http.StatusNotFound)
}

// settleAtOnce saves a new delivery that goes to no target. A sender that waits gets the status.
func (p *Pull) settleAtOnce(d *pending, live bool, status int) {
	var answer *webhook.Response
	if live {
		answer = &webhook.Response{Status: status}
	}
	p.addPending(d)
	p.save(d, func() {
		p.acknowledge(d.entry.ID, answer)
		p.reportResult(d)
	})
}

// The reasons shown for the state Repeat. None claims that the program received the earlier delivery.
const (
	withheldCopy   = "withheld: it is a copy of an earlier request, with the same id or signature"
	withheldResend = "withheld: it has the same id as an earlier event"
	withheldEqual  = "withheld: it equals an earlier request, and the hook has repeats=withhold"
)

// initialTarget returns the state in which a new delivery begins at a target.
func (p *Pull) initialTarget(to string, id identity) (journal.Target, error) {
	t := journal.Target{To: to, State: journal.Waiting, Alike: id.neverResent}
	for i, digest := range slices.Concat(id.digests, id.former) {
		switch had, err := p.isKnownTo(digest, to); {
		case err != nil:
			return t, err
		case slices.Contains(id.own, digest):
		case had && digest == id.content:
			return journal.Target{To: to, State: journal.Repeat, Error: withheldEqual}, nil
		case had && id.firstIsAmbiguous && i == 0:
			t.Marked, t.Alike = true, true
		case had && id.provesRepeat && i == 0:
			return journal.Target{To: to, State: journal.Repeat, Error: withheldCopy}, nil
		case had && (id.provesRepeat || slices.Contains(id.event, digest)):
			return journal.Target{To: to, State: journal.Repeat, Error: withheldResend}, nil
		case had && id.content != [32]byte{}: // Known would withhold all resends, although the target may have accepted none
			t.Marked = true
		case had:
			t.Marked, t.Known = true, true
		}
	}
	return t, nil
}

// isKnownTo reports whether a request waits for a target, or the target has accepted it. It also checks unsaved
// deliveries, because a delivery whose sender is waiting may reach its handler before it is saved.
func (p *Pull) isKnownTo(digest [32]byte, to string) (bool, error) {
	for _, unsaved := range []map[*pending]bool{p.unsavedNew, p.unsavedDigests} {
		for d := range unsaved {
			if cmp.Or(d.target(to), d.targetIn(journal.Superseded, to)) != nil && slices.Contains(d.entry.Digests, digest) {
				return true, nil
			}
		}
	}
	return p.Journal.Had(digest, to)
}

// begin hands a new delivery to its targets. If its sender waits and its first target is free, the delivery is saved
// together with the response, so that the sender waits for one commit only. All others are saved first.
func (p *Pull) begin(d *pending, live bool) {
	first := d.entry.Targets[0]
	q := p.queueOf(d, first.To)
	d.live = live && first.State == journal.Waiting && !q.down
	free := d.live && d.filtered.skip == nil && p.isFreeFor(q, d) && len(p.turns) == 0 && p.canStart(d.entry.Size)
	if d.live {
		id := d.entry.ID // the alarm must not keep a settled delivery in memory
		p.after(MaxDeadline, func() {
			if d := p.pending[id]; d != nil {
				p.releaseSender(d)
			}
		})
	}
	if !free {
		senderWaits, isRepeat := d.live, !d.entry.Waits()
		p.save(d, func() {
			if !senderWaits {
				p.acknowledge(d.entry.ID, nil)
			}
			if isRepeat {
				p.Log.Info("delivery "+first.Error, "id", d.entry.ID, "hook", d.entry.Hook)
				p.reportResult(d)
			}
		})
	}
	p.plan(d)
	if d.entry.Waits() {
		p.gather(d.entry.HookHash)
	}
}
