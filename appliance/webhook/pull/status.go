package pull

import (
	"context"
	"log/slog"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/fetch"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/plan"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// Status describes the state of a Pull.
type Status struct {
	Updated        time.Time `json:"said"`
	Polled         time.Time `json:"heard"`             // when the relay last answered
	Delivered      time.Time `json:"handed"`            // when the handler last accepted a delivery
	Trouble        string    `json:"trouble,omitempty"` // what is wrong with the relay or the ledger now
	Handler        string    `json:"handler,omitempty"` // what is wrong with the handler now
	RefusedForTime int       `json:"refusedForTime"`    // deliveries that stay at the relay because of their time
	TimeOff        string    `json:"timeOff,omitempty"` // how far the time of one of them is off
	Waiting        int64     `json:"waiting"`           // deliveries here that wait for their targets
	Failed         int64     `json:"failed"`            // deliveries in the log that were refused or set aside
	LedgerBytes    int64     `json:"ledgerBytes"`
	LedgerMax      int64     `json:"ledgerMax"`

	// TooOld counts the deliveries in RefusedForTime that are older than MaxAge, and Forgotten those that the ledger
	// may have forgotten. The others wait until the clocks agree.
	TooOld    int           `json:"tooOld,omitempty"`
	Forgotten int           `json:"forgotten,omitempty"`
	MaxAge    time.Duration `json:"maxAge,omitempty"` // the MaxAge of the journal

	// LastTurnedAway and LastExpired are the times of the newest losses that pull has logged.
	LastTurnedAway time.Time `json:"lastTurnedAway,omitzero"`
	LastExpired    time.Time `json:"lastExpired,omitzero"`
}

// reporter keeps the status, and logs what the other parts report.
type reporter struct {
	journal *journal.Journal
	log     *slog.Logger
	now     func() time.Time
	report  func(Status) // it may be nil
	refused refusals     // the intake adds to them
	status  Status
}

// update changes the status and reports it.
func (r *reporter) update(change func(*Status)) {
	s := &r.status
	change(s)
	s.Updated, s.MaxAge = r.now(), r.journal.MaxAge()
	u := r.journal.Usage()
	s.Waiting, s.Failed, s.LedgerBytes, s.LedgerMax = u.Waiting, u.Failed, u.LedgerBytes, u.LedgerMax
	if r.report != nil {
		r.report(*s)
	}
}

// recount reports the counts of the journal, unless the first call to the relay is still to do that.
func (r *reporter) recount() {
	if !r.status.Updated.IsZero() {
		r.update(func(*Status) {})
	}
}

// statusInterval is how old the status may get while a handler runs.
const statusInterval = time.Minute

// renew reports an old status again. With Once, the polls end before a long run does, and doctor takes an old status for a
// pull that has stopped.
func (r *reporter) renew() {
	if r.now().Sub(r.status.Updated) >= statusInterval {
		r.update(func(*Status) {})
	}
}

// trouble shows what is wrong with the relay or the journal, and logs it if it is new.
func (r *reporter) trouble(level slog.Level, effect, cause string) {
	if r.status.Trouble != cause {
		r.log.Log(context.Background(), level, effect, "cause", cause)
	}
	r.update(func(s *Status) { s.Trouble = cause })
}

// stepped takes the notices and the changes of the status from a step of the plan.
func (r *reporter) stepped(ctx context.Context, step plan.Step) {
	for _, n := range step.Notices {
		r.log.Log(ctx, slog.Level(n.Level), n.Text, n.Details...)
	}
	if !step.Accepted && step.Problem == nil {
		return
	}
	r.update(func(s *Status) {
		if step.Accepted {
			s.Delivered = r.now()
		}
		if step.Problem != nil {
			s.Handler = *step.Problem
		}
	})
}

// fetched takes the report of a call to the relay.
func (r *reporter) fetched(report fetch.Report) {
	switch report.Event {
	case fetch.Registered:
		if r.status.Updated.IsZero() { // the first poll may take half a minute, and doctor must not say until then that pull has not run
			r.update(func(s *Status) { s.Polled = r.now() })
		}
	case fetch.Failed:
		r.trouble(slog.LevelWarn, "no deliveries are fetched", report.Problem)
	case fetch.Polled:
		if report.Problem != "" && report.Problem != r.status.Trouble { // on a full disk the status cannot be written
			r.log.Warn("deliveries stay at the relay", "cause", report.Problem)
		}
		r.update(func(s *Status) {
			s.Trouble, s.Polled = report.Problem, r.now()
			r.refused.count(s, r.now())
		})
	}
}
