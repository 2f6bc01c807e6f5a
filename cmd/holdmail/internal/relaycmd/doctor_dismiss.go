package relaycmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"time"

	"github.com/holdmail/holdmail/appliance/control"
	"github.com/holdmail/holdmail/appliance/doctor"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/pullcmd"
)

// relayReport is the result of checking a relay.
type relayReport struct {
	found     []doctor.Finding // with what is dismissed
	dismissed doctor.Dismissed
	socket    string // "" if the relay is not running
	old       bool   // the relay is too old to keep dismissals
	partial   bool   // a check was not made, and no finding has its key
}

// Shown returns the findings without what is dismissed.
func (r relayReport) Shown() []doctor.Finding { return r.dismissed.Apply(r.found) }

// Dismiss has the relay dismiss all that can be dismissed. Earlier dismissals stay, because a check may have been unable
// to find their problems.
func (r *relayReport) Dismiss(ctx context.Context) error {
	all := doctor.Dismiss(r.found)
	switch {
	case r.socket == "":
		return errors.New("the relay keeps what is dismissed, and is not running: start it first")
	case r.old && len(all) == 0:
		return nil
	case r.old:
		return errors.New("the running relay is too old to dismiss anything: upgrade and restart it")
	}
	all = pullcmd.WithDismissed(r.standing(ctx), all)
	unsaved, err := control.Dismiss(ctx, r.socket, all)
	if err != nil && len(doctor.Dismiss(r.Shown())) == 0 { // a user who may only look has asked for nothing new
		return nil
	}
	if err != nil {
		return fmt.Errorf("dismissing at the relay: %w%s", cli.Interrupted(ctx, err), sudoAdvice())
	}
	if unsaved != "" {
		cli.Warn("a restart of the relay may undo this, because it cannot be saved: %s", terminal.Line(unsaved))
	}
	r.dismissed = all
	return nil
}

func sudoAdvice() string {
	if os.Geteuid() == 0 {
		return ""
	}
	return "; try it with sudo"
}

// EndDismissals makes the dismissed checks that work count again.
func (r relayReport) EndDismissals(ctx context.Context) {
	if len(r.dismissed.Standing(r.found)) < len(r.dismissed) {
		_, _ = control.Dismiss(ctx, r.socket, r.standing(ctx)) // a user who may only look leaves that to the next check
	}
}

// standing returns the relay's dismissals without the checks that have passed. It asks the relay again, because the checks
// may have taken minutes, and another command may have dismissed more.
func (r relayReport) standing(ctx context.Context) doctor.Dismissed {
	all := maps.Clone(r.dismissed)
	if s, err := control.Status(ctx, r.socket); err == nil {
		all = s.Dismissed
	}
	if r.partial {
		return all
	}
	failing := r.dismissed.Standing(r.found)
	maps.DeleteFunc(all, func(key string, _ time.Time) bool {
		_, wasDismissed := r.dismissed[key]
		_, fails := failing[key]
		return wasDismissed && !fails
	})
	return all
}
