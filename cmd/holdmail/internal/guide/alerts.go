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
