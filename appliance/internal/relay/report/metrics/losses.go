package metrics

import "github.com/holdmail/holdmail/appliance/status"

// losses adds what has expired, what was refused for lack of room, and what is about to expire.
func (t *text) losses(all *status.AllLosses) {
	if all == nil {
		return
	}
	t.gauge("holdmail_losses_complete", "0 if the figures of losses are incomplete.", number(all.Problem == ""))
	t.loss(all, "expired", "Messages that have expired before they were fetched.", func(l status.Losses) status.Loss { return l.Expired })
	t.loss(all, "refused_for_room", "Deposits that were refused for lack of room.", func(l status.Losses) status.Loss { return l.Refused })
	t.loss(all, "expired_after_fetch", "Messages that were fetched, and left until their time ran out. They are no loss.", func(l status.Losses) status.Loss { return l.Left })

	expiring := []struct {
		of string
		status.Expiring
	}{{"mail", all.ExpiringMail}, {"webhooks", all.ExpiringWebhooks}}
	t.family("holdmail_expiring", "gauge", "Webhooks and mail of listed owners that are not fetched, with at most a seventh of their life left.")
	for _, e := range expiring {
		t.sample("holdmail_expiring", e.Count, "of", e.of)
	}
	t.family("holdmail_expiring_first_seconds", "gauge", "Time until the first of them expires.")
	for _, e := range expiring {
		if e.Count > 0 {
			t.sample("holdmail_expiring_first_seconds", e.SecondsLeft, "of", e.of)
		}
	}
}

// loss adds the count and the last time of one kind of loss.
func (t *text) loss(all *status.AllLosses, name, help string, pick func(status.Losses) status.Loss) {
	parts := []struct {
		of string
		status.Loss
	}{{"mail", pick(all.Mail)}, {"webhooks", pick(all.Webhooks)}, {"openpayload", pick(all.OpenPayload)}}
	total, last := "holdmail_"+name+"_total", "holdmail_last_"+name+"_time_seconds"
	t.family(total, "counter", help)
	for _, p := range parts {
		if p.Count > 0 || all.Problem == "" { // Prometheus would take the zero of an unread count for a reset
			t.sample(total, p.Count, "of", p.of)
		}
	}
	t.family(last, "gauge", "When that last happened, in Unix time.")
	for _, p := range parts {
		if !p.Last.IsZero() {
			t.sample(last, p.Last.Unix(), "of", p.of)
		}
	}
}
