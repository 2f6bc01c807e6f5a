package pullcmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
)

func TestPullOnceAlertsOnceAndShowsAFailure(t *testing.T) {
	f, _ := homeWithLosses(t)
	posts := make(chan string, 9)
	var broken atomic.Bool
	phone := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if broken.Load() {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		text, _ := io.ReadAll(r.Body)
		posts <- string(text)
	}))
	defer phone.Close()
	d := Check{Flags: f, Exec: os.Args[0]}
	c := Pull{Flags: f, targetFlags: d.targetFlags, LogMax: 1 << 20, LogDays: logAge{days: 7}, LedgerMax: 1 << 20, Once: true, AlertURL: phone.URL + "/secret-topic"}
	for i, tt := range []struct {
		broken, dismiss bool
		want            string
	}{{broken: true}, {want: "Problem: hook app: deliveries that expired"}, {dismiss: true}, {}, {}} {
		broken.Store(tt.broken)
		if err := c.Run(t.Context()); err != nil {
			t.Fatal(err)
		}
		got := ""
		for len(posts) > 0 {
			got += <-posts
		}
		if !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("run %d has posted %q, want %q", i, got, tt.want)
		}
		found, err := d.Findings(t.Context(), false)
		if err != nil {
			t.Fatal(err)
		}
		if last := found[len(found)-1].Text; strings.Contains(last, "could not send an alert") != tt.broken || strings.Contains(last, "secret-topic") {
			t.Errorf("after run %d, doctor ends with %q; want a failed alert = %v, without its URL", i, last, tt.broken)
		}
		if tt.dismiss {
			if err := d.Dismiss(t.Context(), found); err != nil {
				t.Fatal(err)
			}
		}
	}
}
