package pull

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

var (
	errNoSecret = errors.New("its signature cannot be checked, because the hook has no secret")
	errProbe    = errors.New("withheld: it is a probe of the sender, and has no event")
)

// Signature returns headers with a fresh signature, which replace the headers of the same names in the request. It returns
// nil unless the delivery is Verified. url is where the request goes, for senders that sign it, or "" to keep their
// signature.
func (d Delivery) Signature(url string) [][2]string {
	sender, err := signature.Of(d.Hook.Verify)
	if err != nil || !d.Verified {
		return nil
	}
	return sender.Sign(d.Request, d.Hook.Secrets, url, time.Now())
}

// verify checks the signature of a request as of the time at which a relay received it. It returns errProbe for a
// probe of the sender.
func (h Hook) verify(relay string, r webhook.Request, path string, received time.Time) (identity, error) {
	sender, err := signature.Of(h.Verify)
	if err != nil {
		return identity{}, err
	}
	if sender.IsProbe(r) {
		return identity{}, errProbe
	}
	if len(h.Secrets) == 0 {
		return identity{}, errNoSecret
	}
	a := signature.Arrival{Request: r, Received: received, Below: withQuery(path, r), URLs: []string{h.URL(relay)}}
	if h.Relay != "" {
		a.URLs = append(a.URLs, h.URL(h.Relay))
	}
	proof, err := sender.Check(a, h.Secrets)
	if err != nil {
		return identity{}, err
	}
	if sender.IsUnlisted() {
		clean, _ := h.route(path) // a request to a wrong path reaches no program
		return identify(h, clean, r), nil
	}
	return identifySigned(h, path, r, proof), nil
}

// refuseSignature sets aside a new delivery whose signature check failed. A waiting sender gets a 401.
func (p *Pull) refuseSignature(d *pending, hook Hook, live bool, cause error) {
	for _, to := range hook.targets() {
		d.entry.Targets = append(d.entry.Targets, journal.Target{To: to, State: journal.Waiting})
	}
	p.setUnverified(d, cause)
	p.settleAtOnce(d, live, http.StatusUnauthorized)
}

// answerProbe has the relay give a probe its plain 200. The journal does not keep it, so no replay can hand it over.
func (p *Pull) answerProbe(d *pending) {
	p.Log.Debug("probe of the sender answered", "id", d.entry.ID, "hook", d.entry.Hook)
	p.acknowledge(d.entry.ID, nil)
}

// withholdProbe settles a probe that is in the journal, such as one that came before its hook named the sender.
func withholdProbe(d *pending) {
	d.entry.Verified = ""
	d.entry.Unverified = true
	for i, t := range d.entry.Targets {
		if t.State != journal.Accepted {
			d.entry.Targets[i].State = journal.Repeat
			d.entry.Targets[i].Error = errProbe.Error()
		}
	}
}

// setUnverified sets a delivery aside for all targets that it waits for. It keeps the request, because the secret may be
// mistyped or rotated.
func (p *Pull) setUnverified(d *pending, cause error) {
	p.Log.Warn("delivery set aside: "+cause.Error(), "id", d.entry.ID, "hook", d.entry.Hook)
	d.entry.Verified = ""
	d.entry.Unverified = true
	for i, t := range d.entry.Targets {
		if t.State == journal.Waiting {
			d.entry.Targets[i].State = journal.SetAside
			d.entry.Targets[i].Error = cause.Error()
		}
	}
}

// verifyLate checks the signature of a waiting delivery that has not passed its hook's current check. That happens after a
// replay, or if verify= was set after the delivery arrived.
func (p *Pull) verifyLate(d *pending) {
	hook, served := p.hooks.served[d.entry.HookHash]
	switch {
	case !served && d.entry.Unverified:
		p.setUnverified(d, errors.New("its signature cannot be checked, because its hook was removed"))
	case hook.Verify == "" && d.entry.Unverified:
		d.entry.Unverified = false // the owner wants no check any more
	case hook.Verify == "" || hook.Verify == d.entry.Verified:
		return
	default:
		if err := p.verifySaved(d, hook); errors.Is(err, errProbe) {
			withholdProbe(d)
		} else if err != nil {
			p.setUnverified(d, err)
		}
	}
	p.unsavedDigests[d] = true
	p.save(d, func() {
		if !d.entry.Waits() {
			p.reportResult(d)
		}
	})
}

// verifySaved checks the request of a delivery. It withholds the request from the targets that have had it as another delivery.
func (p *Pull) verifySaved(d *pending, hook Hook) error {
	request, path, err := p.openSaved(&d.entry)
	if err != nil {
		return err
	}
	id, err := hook.verify(p.base, request, path, receiptOf(d.entry))
	if err != nil {
		return err
	}
	id = id.withContent(hook, &d.entry, path, request)
	p.runFilter(d, hook, request)
	id.neverResent = id.neverResent && d.filtered.skip == nil // a skipped event may come again
	id.own = d.entry.Digests
	for i, t := range d.entry.Targets {
		if t.State != journal.Waiting && t.State != journal.SetAside || t.Known || t.Extra {
			continue
		}
		fresh, err := p.initialTarget(t.To, id)
		if err != nil {
			return err
		}
		t.Known = fresh.Known
		t.Alike = fresh.Alike
		t.Marked = t.Marked || fresh.Marked
		if fresh.State == journal.Repeat {
			t = fresh
		}
		d.entry.Targets[i] = t
	}
	d.entry.Verified = hook.Verify
	d.entry.Unverified = false
	p.earlier.setEvent(&d.entry, id)
	others := slices.DeleteFunc(slices.Clone(id.own), func(digest [32]byte) bool { return slices.Contains(id.digests, digest) })
	d.entry.Digests = append(id.digests, others[:min(len(others), journal.MaxDigests-len(id.digests))]...)
	return nil
}
