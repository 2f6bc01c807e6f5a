package takeover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/storage/durable"
)

// retiredSuffix is added to the names of the user's settings file and unit, so that no command and no systemd finds
// them. The renamed settings file also marks the mail in the user's folder as an old copy. install.sh knows it.
const retiredSuffix = ".taken-over"

// source is the relay of the user who has called sudo.
type source struct {
	user    *account
	relay   installed.Relay
	loaded  config.Loaded
	invalid error // of its settings
}

// findSource returns nil if the user, which may be nil, has no relay. Mail in the default folder is a relay too.
func findSource(user *account) (found *source, err error) {
	if user == nil {
		return nil, nil
	}
	s := &source{user: user, relay: installed.RelayOfUser(user.home, relaycli.Stores)}
	err = user.do(func() error {
		s.loaded, s.invalid = s.relay.Load()
		if paths.Exists(s.relay.File) || s.relay.HasService() {
			found = s
		} else if !paths.Exists(s.relay.File+retiredSuffix) && server.HasMail(s.loaded.Config) {
			if empty, _ := engine.IsEmpty(s.loaded.Config); !empty { // a database in use is not empty
				found = s
			}
		}
		return nil
	})
	return found, err
}

func (s *source) service() installed.Unit { return s.relay.Service().As(&s.user.ids) }

// plan returns the settings for the machine's service, or an error if the takeover would lose mail or settings. The
// caller has the user's rights.
func (s *source) plan(ctx context.Context, asService bool) (recovery.Plan, error) {
	c := s.loaded.Config
	if s.invalid != nil {
		return recovery.Plan{}, installed.WithProblems(s.invalid, s.loaded)
	}
	if dropIn, err := dropInWithSettings(s.relay.Service()); err != nil || dropIn != "" {
		return recovery.Plan{}, errors.Join(err, fmt.Errorf("%s has settings: move them into %s", dropIn, s.relay.File))
	}
	if last, changed := engine.LastStore(c); changed {
		return recovery.Plan{}, fmt.Errorf("its settings name %s, but it last kept its mail in %s: see holdmail doctor", c.Store(), last.Store())
	}
	if _, err := os.Stat(c.DataFolder); err != nil && c.DataFolder != c.StateFolder {
		return recovery.Plan{}, fmt.Errorf("%w: mount the disk with its mail", err)
	}
	if err := s.checkRunning(ctx, asService); err != nil {
		return recovery.Plan{}, err
	}
	text, err := durable.TextFile{Path: s.relay.File}.Read()
	if err != nil {
		return recovery.Plan{}, err
	}
	return recovery.Relay{SettingsFile: s.relay.File, Settings: text, Config: c, DropIns: dropInsOf(s.relay.Service())}.PlanTakeover()
}

// checkRunning returns an error if the relay is running with something that its files do not have.
func (s *source) checkRunning(ctx context.Context, asService bool) error {
	c := s.loaded.Config
	now, err := control.Status(ctx, c.ControlSocket)
	switch {
	case err != nil && asService && c.Engine == "bolt" && !server.HasMail(c):
		return fmt.Errorf("it is running, but its mail is not in %s: set HOLDMAIL_DATA in %s", c.DataFolder, s.relay.File)
	case err != nil:
		return nil
	case !asService:
		return fmt.Errorf("it was started by hand: stop it, and put the settings from its command line and its environment into %s", s.relay.File)
	case c.Engine == "memory" && now.Store.Messages > 0:
		return errors.New("it keeps its mail in memory, and would lose it: fetch that mail first, or stop the relay to give it up")
	case now.Store.File != "" && !paths.Same(filepath.Dir(now.Store.File), c.DataFolder):
		return fmt.Errorf("its mail is in %s: set HOLDMAIL_DATA in %s", now.Store.File, s.relay.File)
	}
	running, _ := control.InForce(ctx, c.ControlSocket) // an older relay does not report its settings
	for _, v := range running.Values {
		if v.From == config.FromFlag || v.From == config.FromEnvironment && running.File != "" {
			return fmt.Errorf("it gets %s from its unit or its environment: move that setting into %s", v.Name, s.relay.File)
		}
	}
	return nil
}
