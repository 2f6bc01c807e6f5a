package relaycmd

import (
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
)

// A relay whose unit sets other setup codes also asks for a token, so that answer must not be reported as a success.
func TestHomeRouteIsTestedOnlyIfTheSetupCodeIsInForce(t *testing.T) {
	for _, tt := range []struct {
		name      string
		from      string
		wantErr   bool
		wantCalls int32
	}{
		{"in force", "holdmail.env:2", false, 1},
		{"overridden", config.FromFlag, true, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var calls atomic.Int32
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				calls.Add(1)
				w.WriteHeader(http.StatusUnauthorized)
			}))
			defer server.Close()
			c := config.Config{BindAddress: "127.0.0.1", Port: uint16(server.Listener.Addr().(*net.TCPAddr).Port)}
			relay := relayWithSetting(t, control.Setting{Name: "CONCH_RELAY_SETUP", From: tt.from})

			err := testHome(t.Context(), relay, map[string]string{"CONCH_RELAY_SETUP": "new"}, c)
			if (err != nil) != tt.wantErr || calls.Load() != tt.wantCalls {
				t.Errorf("got the error %v and %d calls, want an error: %t, and %d calls", err, calls.Load(), tt.wantErr, tt.wantCalls)
			}
		})
	}
}

// relayWithSetting returns a relay on a temporary machine, whose socket reports one setting until the test ends.
func relayWithSetting(t *testing.T, s control.Setting) installed.Relay {
	folder, err := os.MkdirTemp("", "r") // the path of a socket has at most 107 bytes
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(folder) })
	oldRoot := installed.Root
	installed.Root = folder
	t.Cleanup(func() { installed.Root = oldRoot })

	file, socket := filepath.Join(folder, "holdmail.env"), filepath.Join(folder, "control.sock")
	if err := os.WriteFile(file, []byte("HOLDMAIL_DATA="+folder+"\nHOLDMAIL_CONTROL="+socket+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	settings := control.Settings{File: file, Values: []control.Setting{s}}
	server, err := control.Open(control.Options{Socket: socket, Settings: settings, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() { server.Serve(t.Context()) })
	t.Cleanup(serving.Wait)
	return installed.Find(file, relaycli.Stores).Installation()
}
