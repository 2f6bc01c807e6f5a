package relaycmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/flagtype"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
)

// SetUpAlerts makes a relay post its problems to a URL. It changes nothing unless the URL accepts a test.
func SetUpAlerts(ctx context.Context, relay installed.Relay, url string) error {
	const name = "HOLDMAIL_ALERT_URL"
	url, err := entered(name, strings.TrimSpace(url))
	if err != nil {
		return err
	}
	if url == "" {
		return errors.New("--alerts needs a URL; holdmail config unset " + name + " turns alerts off")
	}
	if err := relay.MayChange(); err != nil {
		return err
	}
	set := map[string]string{name: url}
	_, err = applyChange(ctx, relay, installed.Change{
		Set:   set,
		Check: func(_, after config.Loaded) error { return testAlert(ctx, relay, after) },
		Test:  func(ctx context.Context, _ config.Config) error { return checkInForce(ctx, relay, set) },
	})
	return err
}

func testAlert(ctx context.Context, relay installed.Relay, after config.Loaded) error {
	if err := after.Export(); err != nil { // the relay trusts the authorities that its file names
		return err
	}
	if err := server.SendTestAlert(ctx, withWayOut(ctx, relay, after.Config)); err != nil {
		return fmt.Errorf("sending a test alert: %w; nothing was changed: see docs/alerts.md", err)
	}
	fmt.Println("ok    the URL has accepted a test alert: check that it has reached you")
	return nil
}

// withWayOut adds the settings that decide whether alerts go through Tor, if the running relay has them from outside its file.
func withWayOut(ctx context.Context, relay installed.Relay, c config.Config) config.Config {
	fields := map[string]*string{"HOLDMAIL_PUBLIC_URL": &c.PublicURL, "HOLDMAIL_ONION_NAME": &c.OnionName, "ARCHON_DIDCOMM_TOR_PROXY": &c.TorProxy}
	running, _ := relaycli.AskRelay(ctx, relay.WithoutCallerEnv().Sockets(), control.InForce)
	for _, s := range running.Values {
		if s.From != config.FromFlag && s.From != config.FromEnvironment {
			continue
		}
		if field := fields[s.Name]; field != nil {
			*field = s.Value
		}
		var hide flagtype.Switch
		if s.Name == "HOLDMAIL_HIDE_IP" && hide.UnmarshalText([]byte(s.Value)) == nil {
			c.ShowIP = !bool(hide)
		}
	}
	return c
}
