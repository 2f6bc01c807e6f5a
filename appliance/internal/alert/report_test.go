package alert

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestARefusedPostIsRepeatedUntilItIsAccepted(t *testing.T) {
	for _, restart := range []bool{false, true} {
		var refuses atomic.Bool
		accepted := make(chan string, 10)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			text, _ := io.ReadAll(r.Body)
			if refuses.Load() {
				w.WriteHeader(http.StatusForbidden)
				return
			}
			accepted <- string(text)
		}))
		t.Cleanup(server.Close)
		found := []Problem{{Key: "disk", Text: "the disk is full"}}
		o := Options{
			AlertURL: server.URL, StateFile: filepath.Join(t.TempDir(), "alerts.json"),
			Check: func(context.Context, time.Time) ([]Problem, bool) { return found, true },
		}
		w, now := New(o), time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		for _, want := range []string{"Problem: the disk is full", "Resolved: the disk is full"} {
			for _, refused := range []bool{true, false, false} {
				if restart {
					w = New(o)
				}
				refuses.Store(refused)
				now = now.Add(interval)
				if err := w.Once(t.Context(), now); (err != nil) != refused {
					t.Fatalf("restart %v: Once = %v, want an error: %v", restart, err, refused)
				}
			}
			if got := len(accepted); got != 1 {
				t.Fatalf("restart %v: %d posts are accepted, want one with %q", restart, got, want)
			}
			if got := <-accepted; !strings.Contains(got, want) {
				t.Errorf("restart %v: the post is %q, want %q", restart, got, want)
			}
			found = nil
		}
	}
}
