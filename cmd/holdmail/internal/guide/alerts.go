package guide

import (
	"context"

	"github.com/holdmail/holdmail/appliance/config"
)

// alerts asks where the relay posts its problems. The URL that is set is a secret, and is not shown.
func (d *dialogue) alerts(ctx context.Context, s state) error {
	d.heading("Where do alerts go?")
	question := "URL of ntfy or Gotify, such as https://ntfy.sh/your-secret-topic (Enter skips):"
	if s.AlertURL == "" {
		d.say("The relay can tell your phone of problems, such as a full disk or a failed backup.")
	} else {
		d.say("Alerts are on. Their URL is a secret, and is not shown.")
		question = "Another URL (Enter keeps this one):"
	}
	url, err := d.ask(ctx, question, func(answer string) error { return config.CheckEntered("HOLDMAIL_ALERT_URL", answer) })
	if url == "" {
		return err
	}
	return d.step(ctx, "setup", "--alerts", url)
}

// heartbeat asks which service notices that the relay has died.
func (d *dialogue) heartbeat(ctx context.Context, s state) error {
	const name = "HOLDMAIL_HEARTBEAT_URL"
	d.heading("Who notices a dead relay?")
	question := "URL of a check in Healthchecks, or of a push monitor in Uptime Kuma (Enter skips):"
	if s.HeartbeatURL == "" {
		d.say("A relay without power or network cannot send an alert. It can call a service every five minutes,")
		d.say("which tells you when the calls stop. Let the service wait for 20 minutes.")
	} else {
		d.say("The heartbeat is on. Its URL is a secret, and is not shown.")
		question = "Another URL (Enter keeps this one):"
	}
	url, err := d.ask(ctx, question, func(answer string) error { return config.CheckEntered(name, answer) })
	if url == "" {
		return err
	}
	return d.step(ctx, "config", "set", name+"="+url)
}
