package relaycmd

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/status"
)

// table is text in two columns.
type table struct {
	strings.Builder
	atTerminal bool
}

// aside returns an explanation for the end of a row. A pipe gets none, because programs read its rows.
func (t *table) aside(text string) string {
	if !t.atTerminal {
		return ""
	}
	return " (" + text + ")"
}

// row adds a line. The value may contain text from the network.
func (t *table) row(name, format string, values ...any) {
	fmt.Fprintf(t, "%-12s %s\n", name, terminal.Line(fmt.Sprintf(format, values...)))
}

// statusText returns a snapshot as text for people. installed is the version of the program on the
// disk, or "" if it is unknown.
func statusText(s status.Snapshot, installed string, atTerminal bool) string {
	t := &table{atTerminal: atTerminal}
	t.row("version", "%s, running for %v", s.Version, cli.Age(s.UptimeSeconds)*cli.Age(time.Second))
	if s.Replaced != "" {
		t.row("installed", "%s in %s: restart the relay to run it", cmp.Or(installed, "another version"), s.Replaced)
	}
	t.row("address", "%s", s.Address)
	t.row("endpoint", "%s", cmp.Or(s.Endpoint, "none: "+s.EndpointAdvice()))
	for _, a := range s.Addresses {
		if a.URL != s.Endpoint {
			t.row("also at", "%s (%s)", a.URL, a.Kind)
		}
	}
	if a := status.ForSenders(s.Addresses); a.URL != "" {
		t.row("for senders", "%s", a.URL)
	}
	if text := relaycli.ClosedWay(s.Tor, s.Dismissed); text != "" {
		t.row("NO INTERNET", "%s", text)
	}
	if s.Access != nil {
		t.row("access", "%s", s.Access.Summary())
	}
	t.store(s.Store, s.Time)
	for _, l := range s.LeftBehind {
		t.row("LEFT BEHIND", "%s: see holdmail doctor", l.Summary())
	}
	if s.Webhooks == nil {
		t.row("webhooks", "off")
	}
	for _, w := range s.Webhooks.Each() {
		t.webhooks(w, s.Time)
	}
	if o := s.OpenPayload; o != nil {
		t.row("OpenPayload", "%s", o.Summary())
	}
	t.losses(s.Losses, s.Time)
	if w := s.Written; w != nil {
		t.row("written", "%s since %s", spelling.SizeText(w.Bytes), w.Since.Format("15:04"))
	}
	if b := s.Backup; b != nil {
		t.row("last backup", "%s, %s", b.Time.Local().Format("2006-01-02 15:04"), spelling.SizeText(b.Bytes))
	} else if s.Store.Disk != nil {
		t.row("last backup", "none: see holdmail backup --help")
	}
	t.backups(s)
	for _, r := range s.Risks {
		t.row("at risk", "%s", r.Text)
	}
	if s.ClockSynced {
		t.row("clock", "synchronised")
	} else {
		t.row("clock", "not synchronised, so dates may be wrong: see timedatectl")
	}
	t.row("resolvers", "%s", strings.Join(s.Resolvers, ", "))
	t.archon("gatekeeper", s.Gatekeeper, s.Time)
	t.archon("node", s.Node, s.Time)
	t.tor(s.Tor, s.Installation)
	for _, c := range s.Certificates {
		t.certificate(c, s.Time)
	}
	for _, n := range s.Notifications {
		t.notifications(n, s.Time)
	}
	t.alerts(s.Alerts)
	t.targets(s.Targets, s.Time)
	t.deadLetters(s.DeadLetters, s.Time)
	t.refusals(s)
	t.problems(s.Problems)
	return t.String()
}

// problems adds the relay's own list. It comes last, so that the other lines keep their places.
func (t *table) problems(all []status.Problem) {
	for _, p := range all {
		t.row("problem", "%s", p.Text)
		t.row("", "what to do: %s", p.Remedy)
	}
}

func (t *table) store(s status.Store, now time.Time) {
	if s.Problem != "" {
		t.row("PROBLEM", "%s", s.Problem)
	}
	if s.Redis != nil && s.Redis.Shortfall {
		t.row("", "new mail is refused: %s", relaydoctor.ShortfallAdvice)
	}
	if s.Lost != nil {
		t.row("new store", "since %s; the one before was lost", s.Lost.Local().Format("2006-01-02 15:04"))
	}
	if s.Damaged > 0 {
		t.row("DAMAGED", "%d envelopes or parts of the file were found unreadable since the start; holdmail check finds all, and holdmail salvage copies the rest", s.Damaged)
	}
	if s.Problem == "" || s.Messages > 0 { // otherwise the mail may not have been counted
		t.row("mail", "%s of %s", spelling.SizeText(s.Bytes), spelling.SizeText(s.MaxBytes))
		t.row("envelopes", "%d of %d", s.Messages, s.MaxMessages)
		t.row("mailboxes", "%d", s.Mailboxes)
	}
	if s.Partial {
		t.row("", "these figures are partial: the relay is still counting the mail in Redis")
	}
	if s.Oldest != nil {
		t.row("oldest", "%v", cli.Age(now.Sub(*s.Oldest)))
	}
	if p := s.Policies; p.Records > 0 {
		t.row("policies", "%d, %s of %s; %d evicted since the start", p.Records, spelling.SizeText(p.Bytes), spelling.SizeText(p.MaxBytes), p.Evicted)
	}
	if n := s.Policies.Ignored; n > 0 {
		t.row("IGNORED", "%d delivery policies are damaged; their mail stays here until the owners set them again", n)
	}
	if s.Server != "" {
		t.row("redis", "%s", s.Server)
		t.row("durability", "%s", s.Durability)
		if s.Redis != nil {
			for _, warning := range s.Redis.Warnings {
				t.row("WARNING", "%s", warning)
			}
		}
		return
	}
	if s.Disk == nil && s.File != "" { // its disk has failed, or does not answer
		t.row("file", "%s", s.File)
		return
	}
	file := fmt.Sprintf("%s, of which %s are free", spelling.SizeText(s.FileBytes), spelling.SizeText(s.FreeBytes))
	if s.Disk == nil {
		t.row("memory", "%s; mail is lost when the relay stops", file)
		return
	}
	t.row("file", "%s: %s", s.File, file)
	if s.LastFailure != nil {
		t.row("disk errors", "%d since the start, the last one %v ago", s.WriteFailures, cli.Age(now.Sub(*s.LastFailure)))
	}
	t.row("disk", "%s free; mail leaves %s to other programs", spelling.SizeText(s.Disk.FreeBytes), spelling.SizeText(s.Disk.FloorBytes))
}

func (t *table) webhooks(w status.Webhooks, now time.Time) {
	of := ""
	if w.Key != "" {
		of = "key " + w.Key + ": "
	}
	switch {
	case w.Problem != "":
		t.row("webhooks", "%s%s", of, w.Problem)
	case w.Oldest == nil:
		t.row("webhooks", "%snone are waiting", of)
	default:
		t.row("webhooks", "%s%d of %d, %s of %s, the oldest for %v", of, w.Deliveries, w.MaxDeliveries, spelling.SizeText(w.Bytes), spelling.SizeText(w.MaxBytes), cli.Age(now.Sub(*w.Oldest)))
	}
}

func (t *table) archon(name string, g *status.Gatekeeper, now time.Time) {
	switch {
	case g == nil:
	case g.Problem != "":
		t.row(name, "%s: %s", g.URL, g.Problem)
	case g.Answered == nil && name == "gatekeeper": // the default settings have one
		t.row(name, "%s, not asked yet%s", g.URL, t.aside("ignore this line unless you use Archon"))
	case g.Answered == nil:
		t.row(name, "%s, not asked yet", g.URL)
	default:
		t.row(name, "%s, answered %v ago", g.URL, cli.Age(now.Sub(*g.Answered)))
	}
}

func (t *table) tor(s *status.Tor, how status.Installation) {
	if s == nil {
		return
	}
	switch {
	case s.Listen == "":
	case s.Name == "":
		t.row("tor", "no onion name, listening at %s%s", s.Listen, t.aside("optional: "+how.SetUp("tor --write")+" sets Tor up"))
	default:
		t.row("tor", "%s, listening at %s", s.Name, s.Listen)
	}
	if s.Proxy != "" {
		t.row("tor proxy", "%s, %s", s.Proxy, cmp.Or(s.ProxyProblem, "reachable"))
	}
}

func (t *table) certificate(c status.Certificate, now time.Time) {
	left := timeLeft(c.Expires, now)
	if c.Overdue(now) && c.Expires.After(now) {
		left += ", renewal is overdue"
	}
	t.row("certificate", "%s, %s", cmp.Or(c.Domain, "without a domain"), left)
	switch {
	case c.LastFailure != nil && c.NextTry != nil:
		t.row("", "the last order failed %v ago: %s", cli.Age(now.Sub(*c.LastFailure)), c.Failure)
		t.row("", "next try in %v, at %s", cli.Age(c.NextTry.Sub(now)), c.NextTry.Local().Format("2006-01-02 15:04"))
	case c.Failure != "":
		t.row("", "the new files cannot be used: %s", c.Failure)
	}
}

func (t *table) notifications(n status.Notifications, now time.Time) {
	t.row("notify", "%s", n.Summary())
	if n.LastFailure != nil {
		t.row("", "the last one failed %v ago: %s", cli.Age(now.Sub(*n.LastFailure)), n.Reason)
	}
	if n.HeldUntil != nil {
		t.row("", "some wait for %v, because a service is at its limit", cli.Age(n.HeldUntil.Sub(now)))
	}
}

func (t *table) alerts(a *status.Alerts) {
	if a != nil && a.Posts != nil {
		t.row("alerts", "%s", a.Posts.Summary())
	}
	if a != nil && a.Heartbeat != nil {
		t.row("heartbeat", "%s", a.Heartbeat.Summary())
	}
}

func (t *table) refusals(s status.Snapshot) {
	span := relaydoctor.RefusalSpan(s)
	if len(s.Refusals) == 0 {
		t.row("refused", "nothing %s", span)
		return
	}
	t.row("refused", "%s:", span)
	for _, r := range s.Refusals {
		t.row("", "%6d  %s", r.Count, strings.TrimPrefix(fmt.Sprintf("%d %s", r.Status, r.Reason), "0 "))
	}
}

func (t *table) targets(all []status.Target, now time.Time) {
	if len(all) == 0 {
		return
	}
	t.row("copies", "that delivery policies ask for, and that wait or have failed:")
	for _, target := range all {
		t.row("", "%s", cli.TargetText(target, now))
	}
}

func (t *table) deadLetters(all []status.DeadLetters, now time.Time) {
	if len(all) == 0 {
		return
	}
	t.row("dead letters", "kept here, because delivery policies could not send them on:")
	for _, d := range all {
		t.row("", "%6d  %s, the last %v ago", d.Count, d.Reason, cli.Age(now.Sub(d.Newest)))
	}
}

// timeLeft returns how long a certificate is valid.
func timeLeft(expires *time.Time, now time.Time) string {
	switch {
	case expires == nil:
		return "none yet"
	case !expires.After(now):
		return "expired"
	}
	return fmt.Sprint(cli.Age(expires.Sub(now)), " left")
}

// backups adds the last result of each kind of backup, and what systemd knows about the nightly ones.
func (t *table) backups(s status.Snapshot) {
	const minute = "2006-01-02 15:04"
	for _, r := range s.BackupResults {
		switch {
		case !r.Failed.IsZero():
			t.row("backup", "%s: failed on %s: %s", r.Kind, r.Failed.Local().Format(minute), r.Cause)
		case !r.Succeeded.IsZero() && (r.Kind != status.NightlyBackup || !s.BackupUnit.Failed()):
			t.row("backup", "%s: succeeded on %s", r.Kind, r.Succeeded.Local().Format(minute))
		}
	}
	if s.BackupUnit.Failed() {
		t.row("nightly", "the last backup has failed: see holdmail doctor")
	}
	if u := s.BackupUnit; u != nil && u.Off != "" {
		t.row("nightly", "the timer is %s: see holdmail doctor", u.Off)
	}
}

// losses adds a line for each count of losses that is not zero.
func (t *table) losses(all *status.AllLosses, now time.Time) {
	if all == nil {
		return
	}
	t.expiring("envelopes", all.ExpiringMail)
	t.expiring("webhooks", all.ExpiringWebhooks)
	parts := []struct {
		name string
		status.Losses
	}{{"envelopes", all.Mail}, {"webhooks", all.Webhooks}, {"OpenPayload", all.OpenPayload}}
	for _, p := range parts {
		t.loss(p.name, "expired unfetched", p.Expired, now)
		t.loss(p.name, "refused for lack of room", p.Refused, now)
	}
	if all.Problem != "" {
		t.row("losses", "the counts are incomplete: %s", all.Problem)
	}
}

func (t *table) expiring(of string, e status.Expiring) {
	if e.Count > 0 {
		t.row("expiring", "%s: %d not fetched, the first has %v left", of, e.Count, cli.Age(e.SecondsLeft)*cli.Age(time.Second))
	}
}

func (t *table) loss(of, how string, l status.Loss, now time.Time) {
	switch {
	case l.Count == 0:
	case l.Last.IsZero():
		t.row("losses", "%s: %d %s in all", of, l.Count, how)
	default:
		t.row("losses", "%s: %d %s in all, the last %v ago", of, l.Count, how, cli.Age(now.Sub(l.Last)))
	}
}
