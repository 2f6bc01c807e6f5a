package hookcmd

import (
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
)

func TestNoHookChangesBesideAPullOfAnotherVersion(t *testing.T) {
	for version, want := range map[string]string{"v0.1.0": "is version v0.1.0,", "": "is another version"} {
		f := newHomeWithHooks(t, "")
		folder, err := os.MkdirTemp("", "") // The path of t.TempDir is too long for a socket on macOS.
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { os.RemoveAll(folder) })
		f.hooks = filepath.Join(folder, "hooks")
		if version != "" {
			release, err := deliverylog.ShowVersion(folder, version)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(release)
		}
		socket, err := localserver.ListenUnix(filepath.Join(folder, settings.SocketName), "")
		if err != nil {
			t.Fatal(err)
		}
		var g sync.WaitGroup
		t.Cleanup(g.Wait)
		g.Go(func() { localserver.Serve(t.Context(), socket, http.NotFoundHandler(), slog.New(slog.DiscardHandler)) })

		const text = "a 1 verify=github\n"
		f.write("hooks", text)
		for _, args := range [][]string{{"new", "b"}, {"set", "a", "--on", "push"}, {"remove", "a"}, {"secret", "a", "--secret-file", f.write("secret", "one")}} {
			err := f.run(args...)
			if err == nil || !strings.Contains(err.Error(), want) || !strings.HasSuffix(err.Error(), service.RestartCommand()) {
				t.Errorf("%s: got %v, want %q and the command that restarts pull", args, err, want)
			}
			f.wantFile(text)
		}
	}
}
