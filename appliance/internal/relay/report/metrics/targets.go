package metrics

import "github.com/holdmail/holdmail/appliance/status"

// targets adds the copies of delivery policies that wait or have failed.
func (t *text) targets(all []status.Target) {
	t.family("holdmail_target_waiting", "gauge", "Copies that wait for a target of delivery policies.")
	for _, to := range all {
		t.sample("holdmail_target_waiting", to.Waiting, "target", to.Name)
	}
	t.family("holdmail_target_waiting_since_seconds", "gauge", "When the oldest of these copies arrived, in Unix time.")
	for _, to := range all {
		if to.Since != nil {
			t.sample("holdmail_target_waiting_since_seconds", to.Since.Unix(), "target", to.Name)
		}
	}
	t.family("holdmail_target_failed", "gauge", "Copies that a target never got, until a week after its last failure.")
	for _, to := range all {
		t.sample("holdmail_target_failed", to.Failed, "target", to.Name)
	}
	t.family("holdmail_target_last_failure_seconds", "gauge", "When a try of a target last failed, in Unix time, and why.")
	for _, to := range all {
		if to.LastFailure != nil {
			t.sample("holdmail_target_last_failure_seconds", to.LastFailure.Unix(), "target", to.Name, "reason", to.Reason)
		}
	}
	t.family("holdmail_target_failing", "gauge", "1 if a target keeps failing.")
	for _, to := range all {
		t.sample("holdmail_target_failing", number(to.Failing), "target", to.Name)
	}
}
