package relaycmd

import (
	"time"

	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
)

// losses adds a line for each count of losses that is not zero.
func (t *table) losses(all *status.AllLosses, now time.Time) {
	if all == nil {
		return
	}
	t.expiring("mail", all.ExpiringMail)
	t.expiring("webhooks", all.ExpiringWebhooks)
	parts := []struct {
		name string
		status.Losses
	}{{"mail", all.Mail}, {"webhooks", all.Webhooks}, {"OpenPayload", all.OpenPayload}}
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
		t.row("losses", "%s: %d %s", of, l.Count, how)
	default:
		t.row("losses", "%s: %d %s, the last %v ago", of, l.Count, how, cli.Age(now.Sub(l.Last)))
	}
}
