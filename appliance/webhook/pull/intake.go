package pull

import (
	"cmp"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/fetch"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/identity"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/plan"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// intake is the fetch.Sink of a Pull. It checks the id, the age, the path and the signature of each delivery, and gives
// those for which there is room to the plan.
type intake struct {
	*inspector
	plan        *plan.Plan
	relay       *Relay
	log         *slog.Logger
	now         func() time.Time
	time        func() plan.Time
	fail        func(error)
	reloadHooks func()
	began       time.Time // when Run was called

	refused   refusals
	forgotten time.Time // the result of Journal.Forgotten at the last poll
	expired   time.Time // when readings was last renewed, and the journal expired
	readings  readings
}

func (in *intake) Prepare()                          { in.reloadHooks() }
func (in *intake) Gathers() bool                     { return in.plan.Gathers() }
func (in *intake) Progress(id string) fetch.Progress { return fetch.Progress(in.plan.Progress(id)) }

func (in *intake) Begin(isDrained bool) {
	if isDrained {
		in.journal.Recovered()
	}
	in.forgotten = in.journal.Forgotten(in.now(), in.relay.time())
}

// Room returns an error if the journal is full, and otherwise whether the ledger is nearly full.
func (in *intake) Room() (isTight bool, err error) {
	// A newer event can take the place of one that fills the log.
	if err := in.checkSpace(); err != nil && (!in.plan.MayReplace() || !errors.Is(err, journal.ErrLogFull)) {
		return false, err
	}
	const ledgerBytes = 2 << 10 // more than any delivery takes
	u := in.journal.Usage()
	return u.LedgerMax-u.LedgerBytes < fetch.MaxBatch*ledgerBytes, nil
}

const expireEvery = time.Hour

// checkSpace returns an error if the journal is full. It removes what is expired first.
func (in *intake) checkSpace() error {
	if time.Since(in.expired) >= expireEvery {
		in.expired = time.Now()
		in.readings.add(in.now())
		in.plan.Forget()
	} else if in.journal.Fits(fetch.UsualBatch, 0) == nil {
		return nil
	}
	if errExpire := in.journal.Expire(in.earliestNow()); errors.Is(errExpire, journal.ErrDamaged) {
		in.fail(errExpire)
		return errExpire
	}
	return in.journal.Fits(fetch.UsualBatch, 0)
}

func (in *intake) Expects(hookHash string, size int64, received time.Time) bool {
	hasKeys := !in.keys.IsWanted(in.hooks.served[hookHash].keySets())
	return hasKeys && in.plan.Pending(hookHash) == 0 && in.fits(hookHash, size) == nil && in.fitsAhead(received) == nil
}

// fits returns an error if a delivery of a hook does not fit.
func (in *intake) fits(hookHash string, size int64) error {
	if err := in.journal.FitsShare(hookHash); err != nil {
		return err
	}
	if u := in.journal.Usage(); !in.plan.HasRoom(hookHash, size, u.LogMax-u.WaitingBytes) {
		return journal.ErrLogFull
	}
	deliveries, bytes := in.plan.New()
	return in.journal.Fits(deliveries+1, bytes+size)
}

// Arrive protects the targets from a relay that hands out a delivery again, under the same id or another one.
func (in *intake) Arrive(s *fetch.Delivery) fetch.Arrival {
	if in.plan.Has(s.ID) {
		return fetch.Arrival{Fate: fetch.Taken}
	}
	switch seen, err := in.journal.Seen(s.ID); {
	case err != nil:
		in.fail(err)
		return fetch.Arrival{Fate: fetch.Left}
	case seen:
		return fetch.Arrival{Fate: fetch.Done}
	case s.Err != nil:
		in.log.Warn("delivery dropped: it cannot be decrypted with this computer's key", "id", s.ID, "cause", s.Err)
		return fetch.Arrival{Fate: fetch.Unreadable}
	}
	hook, served := in.hooks.served[s.Hook]
	dated := in.dateOf(s, hook, s.Request)
	switch r, refused := in.checkTime(s, dated); {
	case refused:
		in.refuse(s.ID, r)
		return fetch.Arrival{Fate: fetch.Left}
	case !served && in.now().Sub(in.hooks.changed) < plan.HookGrace:
		return fetch.Arrival{Fate: fetch.Left}
	case !served:
		in.log.Warn("delivery dropped: its hook was removed", "id", s.ID)
		return fetch.Arrival{Fate: fetch.Done}
	}
	delete(in.refused, s.ID)
	return in.admit(s, dated.Time, hook)
}

// admit gives a delivery to the plan, unless the journal is full. A refusal is a result too: the relay need not offer that
// delivery again.
func (in *intake) admit(s *fetch.Delivery, dated time.Time, hook Hook) fetch.Arrival {
	if err := cmp.Or(s.Held, in.fitsAhead(s.Received())); err != nil {
		return fetch.Arrival{Fate: fetch.Left, Full: err, InOrder: hook.Order != ""}
	}
	full := in.fits(s.Hook, int64(len(s.Sealed)))
	if full != nil && (hook.Order != plan.Latest || !errors.Is(full, journal.ErrLogFull)) {
		return fetch.Arrival{Fate: fetch.Left, Full: full, InOrder: hook.Order != ""}
	}
	a := in.describe(s, dated, hook)
	a.LogFull = full != nil
	var err error
	if a.Path, err = hook.route(s.Path); err != nil {
		in.refusePath(a, hook, s.Path, err)
		return fetch.Arrival{Fate: fetch.Taken}
	}
	switch err := in.identify(&a, hook, s.Path, dated); {
	case errors.Is(err, plan.ErrProbe): // the journal does not keep it, so no replay can hand it over
		in.log.Debug("probe of the sender answered", "id", s.ID, "hook", hook.Name)
		return fetch.Arrival{Fate: fetch.Done}
	case errors.Is(err, signature.ErrNoKeys):
		return fetch.Arrival{Fate: fetch.Left, Full: err, InOrder: hook.Order != ""}
	case err != nil: // the journal keeps it, because the secret may be mistyped or rotated
		in.log.Warn("delivery set aside: "+err.Error(), "id", s.ID, "hook", hook.Name)
		a.Entry.Unverified = true
		in.plan.Refuse(a, journal.Target{State: journal.SetAside, Error: err.Error()}, http.StatusUnauthorized)
		return fetch.Arrival{Fate: fetch.Taken}
	}
	if taken, inOrder := in.plan.Add(in.time(), a); !taken {
		return fetch.Arrival{Fate: fetch.Left, Full: full, InOrder: inOrder}
	}
	return fetch.Arrival{Fate: fetch.Taken}
}

// describe returns what is known of a delivery before its path and its signature are checked.
func (in *intake) describe(s *fetch.Delivery, dated time.Time, hook Hook) plan.Arrival {
	r := s.Request
	a := plan.Arrival{Request: r, Filtered: hook.runFilter(r), Live: s.Live, Urgent: s.Urgent, Entry: journal.Entry{
		ID: s.ID, Received: s.Received(), Arrived: in.latestNow(), HookHash: s.Hook, Hook: hook.Name, Method: r.Method,
		Path: identity.WithQuery(s.Path, r), Size: int64(len(r.Body)), Sealed: s.Sealed, Trial: trialOf(in.key, hook, r),
		Challenge: hook.isChallenge(r),
	}}
	if in.journal.Interrupted() {
		a.HandedOut, a.MaybeHandedOut = s.Attempt > 1, s.Restarted
	}
	a.Waited, _ = s.Waited()
	if a.Waited <= time.Since(in.began) { // relays that share Redis also call a delivery live that came before this run
		a.AnswerBy = in.time().Awake + time.Until(s.Came.Add(hook.deadlineFor(r)-a.Waited))
	}
	if hook.MaxAge > 0 {
		in.noteAge(&a.Entry, s)
	}
	if !dated.Equal(s.Received()) {
		a.Entry.Signed = dated
	}
	return a
}

// identify sets the identity of an arrival, unless the check of its signature fails. path is as the sender wrote it.
func (in *intake) identify(a *plan.Arrival, hook Hook, path string, dated time.Time) error {
	id := identity.Of(hook.forIdentity(), a.Path, a.Request)
	if hook.Verify != "" {
		signed, err := in.verify(hook, a.Request, path, dated)
		if err != nil {
			return err
		}
		id, a.Entry.Verified = signed.WithFormer(id), hook.Verify
	}
	a.Identity = id.WithContent(hook.forIdentity(), &a.Entry, path, a.Request)
	return nil
}

// refusePath records a 404 for a delivery whose path the hook does not accept.
func (in *intake) refusePath(a plan.Arrival, hook Hook, path string, cause error) {
	in.log.Warn("delivery refused: "+cause.Error(), "id", a.Entry.ID, "hook", hook.Name)
	if errors.Is(cause, errOutside) && hook.Verify == "" { // with verify=, a replay identifies it
		clean, _ := identity.PathOf(path) // only the prefixes have refused it
		a.Identity = identity.Of(hook.forIdentity(), clean, a.Request).WithContent(hook.forIdentity(), &a.Entry, path, a.Request)
	}
	in.plan.Refuse(a, journal.Target{State: journal.Refused, Status: http.StatusNotFound, Error: cause.Error()}, http.StatusNotFound)
}
