package guide

import (
	"context"
	"errors"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
)

// alerts asks where the relay posts its problems. The URL that is set is a secret, and is not shown.
func (d *dialogue) alerts(ctx context.Context, s state) error {
	d.heading("Where do alerts go?")
	question := "URL of ntfy or Gotify, such as https://ntfy.sh/your-secret-topic (Enter skips):"
	if s.AlertURL == "" {
		d.say("The relay can tell your phone of problems.")
	} else {
		d.say("Alerts are on. Their URL is a secret, and is not shown.")
		question = "Another URL (Enter keeps this one):"
	}
	url, err := d.ask(ctx, question, func(answer string) error { return checkURL("HOLDMAIL_ALERT_URL", answer) })
	if url == "" {
		return err
	}
	if err = d.step(ctx, "setup", "--alerts", url); err == nil {
		d.alertURL = url
	}
	return err
}

// ring offers notifications of the user's mail. It uses only a URL that the user has just typed, because the command is shown.
func (d *dialogue) ring(ctx context.Context, s state) error {
	if d.alertURL == "" || !s.list.Names(s.identity.id) || s.rings(s.identity) {
		return nil
	}
	d.say("\nThat URL can also get the words \"You have mail.\" Whoever has your link can then make it ring, so do not use a pager.")
	if yes, err := d.confirm(ctx, "Ring there when mail for you arrives?", d.newPhrase); !yes {
		return err
	}
	return d.step(ctx, "mailbox", "allow", string(s.identity.id), "--notify", d.alertURL)
}

// heartbeat asks which service notices that the relay has died.
func (d *dialogue) heartbeat(ctx context.Context, s state) error {
	const name = "HOLDMAIL_HEARTBEAT_URL"
	d.heading("Who notices a dead relay?")
	question := "URL of a check in Healthchecks, or of a push monitor in Uptime Kuma (Enter skips):"
	if s.HeartbeatURL == "" {
		d.say("A monitoring service can tell you when the relay stops calling it. Set it to wait 20 minutes.")
	} else {
		d.say("The heartbeat is on. Its URL is a secret, and is not shown.")
		question = "Another URL (Enter keeps this one):"
	}
	url, err := d.ask(ctx, question, func(answer string) error { return checkURL(name, answer) })
	if url == "" {
		return err
	}
	return d.step(ctx, "config", "set", name+"="+url)
}

// checkURL checks an answer as the value of a setting. The usual mistake gets an error without the name of that setting.
func checkURL(setting, answer string) error {
	err := config.CheckEntered(setting, answer)
	if err != nil && !strings.Contains(answer, "://") {
		return errors.New("want an http or https URL: enter the whole URL, with https:// at its start")
	}
	return err
}
