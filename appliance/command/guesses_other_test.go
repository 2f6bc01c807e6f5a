//go:build !linux

package command

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestAGuessGetsOnlyTheCommandsOfPull(t *testing.T) {
	installedtest.SetHome(t.Setenv, t.TempDir())
	wantAdvice(t, "start", ": holdmail pull")
	wantAdvice(t, "restart", "the same command again")
	wantAdvice(t, "logs", "where you started it")

	file, err := service.File()
	wallettest.WantError(t, err, "")
	writeUnit(t, file, "")
	wantAdvice(t, "restart", service.RestartCommand())
	wantAdvice(t, "stop", service.TurnOffCommand(), service.RestartCommand())
	wantAdvice(t, "logs", pullLog())
	if !strings.Contains(pullLog(), "pull.log") {
		t.Errorf("got the command %q, want one with pull.log", pullLog())
	}
}
