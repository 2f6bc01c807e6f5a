package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// wantAdvice runs a guess, which must fail with one line of advice for each of the endings.
func wantAdvice(t *testing.T, guess string, endings ...string) {
	t.Helper()
	var code int
	stdout, stderr := wallettest.Printed(t, func() error { code = run(t.Context(), strings.Fields(guess)); return nil })
	if code != 1 || stdout != "" || strings.Count(stderr, "\n") != 1+len(endings) {
		t.Errorf("%s: got the code %d, %q and the error %q, want 1 and the advice %q", guess, code, stdout, stderr, endings)
	}
	for _, ending := range endings {
		wallettest.WantSaid(t, stderr, ending+"\n")
	}
}

func writeUnit(t *testing.T, path, text string) {
	t.Helper()
	wallettest.WantError(t, os.MkdirAll(filepath.Dir(path), 0o700), "")
	wallettest.WantError(t, os.WriteFile(path, []byte(text), 0o600), "")
}

func TestAGoodGuessGetsTheRightCommand(t *testing.T) {
	installedtest.SetHome(t.Setenv, t.TempDir())
	wantAdvice(t, "help whoami", ": holdmail identity show")
	wantAdvice(t, "whoami", ": holdmail identity show")
	wantAdvice(t, "hook add site --to 3000", ": holdmail hook new NAME")
	wantAdvice(t, "upgrade", "upgrading.md")
	wantAdvice(t, "update", "upgrading.md")
	wantAdvice(t, "uninstall", "install.md#remove")
	wantAdvice(t, "link", ": holdmail identity show --link")
	wantAdvice(t, "hook start")
}
