package metrics

import "github.com/holdmail/holdmail/appliance/status"

// notifications adds the calls that report mail.
func (t *text) notifications(all []status.Notifications) {
	t.family("holdmail_notifications_sent_total", "counter", "Notifications that their URLs have taken.")
	for _, n := range all {
		t.sample("holdmail_notifications_sent_total", n.Sent, "of", n.Of)
	}
	t.family("holdmail_notifications_failed_total", "counter", "Tries of notifications that have failed.")
	for _, n := range all {
		t.sample("holdmail_notifications_failed_total", n.Failed, "of", n.Of)
	}
	t.family("holdmail_notifications_failing", "gauge", "Mailboxes whose last notification has failed.")
	for _, n := range all {
		t.sample("holdmail_notifications_failing", int64(n.Failing), "of", n.Of)
	}
}
