package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
)

// health is also the check of the image, which may run pull instead of a relay.
type health struct{ cli.Health }

// Run reports on pull in a container without a relay.
func (h health) Run(ctx context.Context) error {
	ofRelay := h.Health.Run(ctx)
	if !h.Fetch || h.URL != "" || !errors.Is(ofRelay, syscall.ECONNREFUSED) || !installed.InContainer() {
		return ofRelay
	}
	state, err := settings.Settings{}.StateFolder(os.Getenv("HOLDMAIL_PULL_STATE"))
	if err != nil {
		return ofRelay
	}
	switch pull, err := home.ReadStatus(filepath.Join(state, settings.StatusName)); {
	case err != nil || pull == nil || pull.Stopped:
		return ofRelay
	case pull.Trouble != "":
		return fmt.Errorf("holdmail pull: %s", pull.Trouble)
	}
	return nil
}
