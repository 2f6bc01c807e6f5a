package localpull

import (
	"context"
	"fmt"
	"os"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/monitor/push"
	"github.com/holdmail/holdmail/appliance/internal/relay/server/addresses"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/storage/durable"
)

// ShareAlerts gives a user's pull the URL for alerts and the way to it that its relay has after a change of its settings, and restarts it.
// A value that the user has chosen stays, also an empty one. It only warns of a failure.
//
// The relay's heartbeat is never shared, because either process would hide the death of the other.
func ShareAlerts(ctx context.Context, user string, before, after config.Config) {
	p, ok := read(user)
	callsRelay := p.calls(before) || p.calls(after)
	if !ok || !callsRelay {
		return
	}
	set := p.alertChanges(alertSettings(before), alertSettings(after))
	if len(set) == 0 {
		return
	}
	if err := installed.AsUser(p.ids, func() error { return editPrivately(p.file.Name, set) }); err != nil {
		cli.Warn("holdmail pull of %s has not got the relay's settings for alerts: %v", user, err)
		return
	}
	fmt.Fprintf(os.Stderr, "holdmail pull of %s has the relay's settings for alerts, in %s\n", user, p.file.Name)
	if err := p.restart(ctx); err != nil {
		cli.Warn("restart holdmail pull yourself: %v", err)
	}
}

// alertSettings returns the variables with which pull posts where a relay does, and by the same way.
func alertSettings(relay config.Config) installed.Variables {
	way, v := push.Rule{TorProxy: relay.TorProxy, OnlyTor: addresses.OnionIsPrivate(relay)}, installed.Variables{}
	if !way.Forbids(relay.AlertURL) {
		v[settings.AlertVariable] = relay.AlertURL
	}
	if way.OnlyTor || way.TakesTor(relay.AlertURL) { // also for a heartbeat, and for a URL of pull's own
		v[settings.AlertSocksVariable] = relay.TorProxy
	}
	return v
}

// alertChanges returns the values that pull.env needs. An empty one is to be removed.
func (p Pull) alertChanges(before, after installed.Variables) installed.Variables {
	set := installed.Variables{}
	for _, name := range []string{settings.AlertVariable, settings.AlertSocksVariable} {
		saved, exists := p.file.Lookup(name)
		isCopy := saved.Value != "" && saved.Value == before[name]
		if isOwn := exists && !isCopy; !isOwn && saved.Value != after[name] {
			set[name] = after[name]
		}
	}
	return set
}

// editPrivately changes variables in a file, after it has made the file private.
func editPrivately(path string, set installed.Variables) error {
	if err := os.Chmod(path, 0o600); err != nil {
		return err
	}
	return durable.TextFile{Path: path}.Edit(func(text string) string {
		for _, name := range set.Names() {
			if set[name] == "" {
				text = envfile.RemoveVariable(text, name)
			} else {
				text = envfile.SetVariable(text, name, set[name])
			}
		}
		return text
	})
}
