package relaydoctor

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/status"
)

const (
	// lostFor is how long a loss that nobody dismisses is a problem, and hintFor how long a loss of others is mentioned.
	lostFor = 90 * 24 * time.Hour
	hintFor = 7 * 24 * time.Hour

	fetchAtHome = "run holdmail doctor on the home computer, to find out why it does not fetch them; if its key is lost, pair again, " +
		"replace the old code in CONCH_RELAY_SETUP, and give the senders new URLs (docs/webhooks-home.md#a-lost-key)"
)

// makeRoom says how to mend a full mailbox. A refusal does not say which share of which limit is used up, so the command
// doubles each limit of which the stored mail could fill a share: a fifth of one mailbox, or a tenth of all.
func makeRoom(s status.Snapshot) string {
	const fetch = "have the owner fetch and remove the mail, as holdmail read does"
	store, settings := s.Store, ""
	for _, l := range []struct {
		name                string
		used, limit, shares int64
	}{
		{"ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES", store.Bytes, store.MaxMailboxBytes, 5},
		{"ARCHON_DIDCOMM_MAX_TOTAL_BYTES", store.Bytes, store.MaxBytes, 10},
		{"HOLDMAIL_MAX_RECIPIENT_MESSAGES", store.Messages, store.MaxMailboxMessages, 5},
		{"HOLDMAIL_MAX_MESSAGES", store.Messages, store.MaxMessages, 10},
	} {
		switch {
		case l.limit == 0 || l.used*l.shares < l.limit:
		case strings.HasSuffix(l.name, "BYTES") && l.limit%(1<<20) == 0:
			settings += fmt.Sprintf(" %s=%dmb", l.name, 2*l.limit>>20)
		default:
			settings += fmt.Sprintf(" %s=%d", l.name, 2*l.limit)
		}
	}
	if settings == "" {
		return fetch
	}
	return fetch + ", or, if the disk has space, run " + s.Installation.Command("config set"+settings)
}

func thenDismiss(how status.Installation) string {
	return "; then run " + how.Command("doctor --dismiss")
}

// doctorNames ends a remedy. The command adds the DIDs, which no other view may show.
func doctorNames(how status.Installation) string {
	return "; " + how.Command("doctor") + " names the owner"
}

// losses reports what is about to expire, and what is lost. Anybody can send junk that expires or fills a mailbox of its
// own, so only the losses of listed owners and of hooks are problems.
func (f *findings) losses(s status.Snapshot) {
	l := s.Losses
	if l == nil {
		return
	}
	if l.Problem != "" && s.Store.Problem == "" {
		f.Wrong(problemkind.LossesUncounted, "see the log of the relay", "expired mail cannot be counted: %s", l.Problem)
	}
	recent := func(loss status.Loss, within time.Duration) bool {
		return loss.Count > 0 && s.Time.Sub(loss.Last) < within
	}
	at := func(loss status.Loss) string { return loss.Last.Local().Format(doctor.Minute) }
	if e := l.ExpiringMail; e.Count > 0 {
		f.Wrong(problemkind.MailExpiring, "have the owners fetch their mail, with their wallets or with holdmail read"+doctorNames(s.Installation),
			"envelopes for owners on the list that are about to expire: %d, the first %s", e.Count, e.In())
	}
	if e := l.ExpiringWebhooks; e.Count > 0 {
		f.Wrong(problemkind.WebhooksExpiring, fetchAtHome, "webhook deliveries that are about to expire: %d, the first %s", e.Count, e.In())
	}
	const isFull = "%s full, at least for one sender; envelopes that were refused: %d, the last at %s"
	if full := l.Full; full.Count > 0 {
		f.Wrong(problemkind.MailboxFull, makeRoom(s), isFull, "the mailbox of an owner on the list is", full.Count, at(full)).
			LastAt(full.Last).UntilDismissed(doctorNames(s.Installation))
	}
	// Refusals are a problem of their own only once the mailbox has room.
	if lost := l.NoRoom; recent(lost, lostFor) && lost.Last.After(l.Full.Last) {
		f.Wrong(problemkind.MailRefused, "once there is room, have the owners ask their senders to send again what is missing"+thenDismiss(s.Installation)+doctorNames(s.Installation),
			"envelopes for owners on the list that were refused for lack of room: %d, the last at %s", lost.Count, at(lost)).
			Counting(lost.Count).LastAt(lost.Last).Follows(problemkind.MailboxFull)
	}
	if lost := l.Listed.Expired; recent(lost, lostFor) {
		f.Wrong(problemkind.MailExpired, "have the owners fetch their mail more often, or raise HOLDMAIL_OWNER_TTL; holdmail read tells each what it has lost"+thenDismiss(s.Installation)+doctorNames(s.Installation),
			"envelopes for owners on the list that expired before they were fetched: %d, the last at %s", lost.Count, at(lost)).Counting(lost.Count).LastAt(lost.Last)
	}
	if lost := l.Webhooks.Expired; recent(lost, lostFor) {
		f.Wrong(problemkind.WebhooksExpired, "keep holdmail pull running, or raise HOLDMAIL_HOOK_TTL; holdmail doctor on the home computer names the hooks"+thenDismiss(s.Installation),
			"webhook deliveries that expired before they were fetched: %d, the last at %s", lost.Count, at(lost)).Counting(lost.Count).LastAt(lost.Last)
	}
	if lost := l.Webhooks.Refused; recent(lost, lostFor) {
		f.Wrong(problemkind.WebhooksRefused, "run holdmail doctor on the home computer, which names the hooks, and ask their senders to resend them"+thenDismiss(s.Installation),
			"webhook deliveries that were refused for lack of room: %d, the last at %s", lost.Count, at(lost)).Counting(lost.Count).LastAt(lost.Last)
	}

	// The totals include junk, so they are hints, and only if the last loss is not one of those above.
	const listThem = "junk can be the cause; doctor warns only for owners on the list: see holdmail setup --close and holdmail mailbox allow"
	if lost := l.Mail.Expired.Plus(l.OpenPayload.Expired); recent(lost, hintFor) && lost.Last.After(l.Listed.Expired.Last) {
		advice := "mail with a shortened life, copies and archives raise no warning"
		if isOpen(s) {
			advice = listThem
		}
		f.Hint(advice, "envelopes that expired before they were fetched, in all: %d, the last at %s", lost.Count, at(lost)).Past("all expired mail", lost.Last)
	}
	switch lost := l.Mail.Refused.Plus(l.OpenPayload.Refused); {
	case isOpen(s) && l.FullUnlisted.Count > 0:
		f.Hint(makeRoom(s)+"; "+listThem, isFull, "a mailbox is", l.FullUnlisted.Count, at(l.FullUnlisted)).Lasting = true
	case isOpen(s) && l.MaybeFull.Count > 0:
		f.Hint(makeRoom(s)+"; "+listThem, isFull, "a mailbox may still be", l.MaybeFull.Count, at(l.MaybeFull)).Lasting = true
	case recent(lost, hintFor) && lost.Last.After(l.Full.Plus(l.NoRoom).Last):
		advice := "holdmail read tells each owner about its own; docs/limits.md explains the room"
		if isOpen(s) {
			advice += "; " + listThem
		}
		f.Hint(advice, "envelopes that were refused for lack of room, in all: %d, the last at %s", lost.Count, at(lost)).Past("all refused mail", lost.Last)
	}
}

// isOpen reports whether strangers can have mailboxes and policies at the relay.
func isOpen(s status.Snapshot) bool { return s.Access != nil && s.Access.Open }

const (
	// pullStopped is the age of a webhook delivery at which the home computer should have fetched it.
	pullStopped = 24 * time.Hour
)

func (f *findings) webhooks(s status.Snapshot) {
	for _, w := range s.Webhooks.Each() {
		if w.Problem == "" || !s.Store.Failing { // one cause is one problem
			f.webhooksOf(w, s.Time)
		}
	}
}

// webhooksOf checks the deliveries for one home computer.
func (f *findings) webhooksOf(w status.Webhooks, now time.Time) {
	of := ""
	if w.Key != "" {
		of = " for key " + w.Key
	}
	switch {
	case w.Problem != "":
		f.Wrong(problemkind.WebhooksUncounted, "see the log of the relay", "webhook deliveries%s cannot be counted: %s", of, w.Problem).About(w.Key)
	case doctor.IsNearlyFull(w.Deliveries, w.MaxDeliveries) || doctor.IsNearlyFull(w.Bytes, w.MaxBytes):
		f.Wrong(problemkind.QueueNearlyFull, fetchAtHome, "the queue of webhook deliveries%s is nearly full, and the relay will soon refuse senders", of).About(w.Key)
	case w.Oldest != nil && now.Sub(*w.Oldest) > pullStopped:
		f.Wrong(problemkind.WebhooksWaiting, fetchAtHome, "webhook deliveries%s have been waiting for more than a day", of).About(w.Key)
	default:
		f.OK("webhook deliveries%s that wait for the home computer: %d", of, w.Deliveries)
	}
}

// copies reports failing targets. On an open relay only those of listed owners are problems, because anybody can set a
// policy that fails.
func (f *findings) copies(s status.Snapshot) {
	const failing = "copies for %s keep failing, %d are waiting and %d have failed: %s"
	const check = "check that it runs and has room for this mail, or have its owner change the delivery policy: holdmail policy show says more"
	for _, t := range s.Targets {
		failed := t.Failed
		if isOpen(s) {
			failed = t.FailedForListed
		}
		switch {
		case !t.Failing:
		case t.Unlisted && isOpen(s):
			f.Hint(notListed, failing, t.Name, t.Waiting, t.Failed, t.Reason)
		case t.Waiting > 0 || failed == 0:
			f.Wrong(problemkind.CopiesWaiting, check+"; the next copy tests it"+doctorNames(s.Installation), failing, t.Name, t.Waiting, t.Failed, t.Reason).About(t.Name)
		}
		if failed > 0 && t.LastFailure != nil {
			f.Wrong(problemkind.CopiesFailed, check+thenDismiss(s.Installation)+doctorNames(s.Installation), "copies for %s that have failed: %d; the last failure: %s", t.Name, failed, t.Reason).
				About(t.Name).Counting(failed).LastAt(*t.LastFailure)
		}
	}
}

const notListed = "holdmail policy show tells the owner of the policy, who is not on the relay's list"

func (f *findings) deadLetters(s status.Snapshot) {
	const found = "envelopes that could not be sent on: %d; %s"
	for _, d := range s.DeadLetters {
		if d.Unlisted && isOpen(s) {
			f.Hint(notListed, found, d.Count, d.Reason)
			continue
		}
		f.Wrong(problemkind.DeadLetters, "correct the address of the other relay in the delivery policy; they stay here until their owner fetches them"+doctorNames(s.Installation),
			found, d.Count, d.Reason).About(d.Reason).Counting(d.Count)
	}
}
