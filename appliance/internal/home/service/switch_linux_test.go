package service

import (
	"errors"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
)

func TestMain(m *testing.M) { installedtest.Main(m) }

// systemctl keeps the state of one unit in files beside itself.
const systemctl = `#!/bin/sh
cd "${0%/*}"
case $1 in
show) if [ -s started ]; then printf 'ActiveState=active\nStatusText=ready\n'; fi ;;
is-enabled) [ -s enabled ] ;;
enable) echo yes >enabled ;;
disable) : >enabled ;;
start | restart) echo yes >started ;;
stop) : >started ;;
esac
`

func TestAServiceGoesBackToTheStateInWhichItWasFound(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	program := installed.Path("/usr/bin/systemctl")
	must(errors.Join(os.MkdirAll(filepath.Dir(program), 0o755), os.WriteFile(program, []byte(systemctl), 0o755)))
	ctx := t.Context()
	find := func() pullService {
		s, err := findPullService(ctx, pullUnit())
		must(err)
		return s
	}
	for _, want := range []struct {
		text string
		on   bool
	}{{"", false}, {"User=ann\n", true}} {
		if want.on {
			must(find().turnOn(ctx, want.text))
		}
		found := find()
		must(found.turnOn(ctx, "User=bob\n"))
		must(found.restore(ctx))
		if got := find(); got.text != want.text || got.enabled != want.on || got.started != want.on {
			t.Errorf("the unit is %q, enabled = %v, started = %v; want %+v", got.text, got.enabled, got.started, want)
		}
	}
}

func TestOnlyRootActsForTheUserWhoHasCalledSudo(t *testing.T) {
	t.Setenv("SUDO_USER", "ann-of-the-test")
	if got, isRoot := Caller(), os.Geteuid() == 0; (got == "ann-of-the-test") != isRoot {
		t.Errorf("root = %v: the caller is %q", isRoot, got)
	}
}

func TestWithoutDBusTheErrorNamesTheWayWithSudo(t *testing.T) {
	program := installed.Path("/usr/bin/systemctl")
	const noBus = "#!/bin/sh\necho Failed to connect to bus\nexit 1\n"
	if err := errors.Join(os.MkdirAll(filepath.Dir(program), 0o755), os.WriteFile(program, []byte(noBus), 0o755)); err != nil {
		t.Fatal(err)
	}
	err := installUserPull(t.Context(), &user.User{Username: "ann", Uid: "1000", Gid: "1000", HomeDir: t.TempDir()}, "/opt/holdmail")
	if want := "run sudo /opt/holdmail setup --pull ann"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
