package api_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
)

func TestCloseLogsTheNumberOfOmittedLines(t *testing.T) {
	var log strings.Builder
	l := newLog(&log)
	handler := api.Handle(api.Route{Handler: func(http.ResponseWriter, *http.Request) error { return errFull }}, rules, l)
	for range 123 {
		handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil))
	}
	for range 2 {
		l.Close()
	}
	if got := strings.Count(log.String(), "count=23"); got != 1 {
		t.Errorf("the 23 omitted lines are logged %d times, want once", got)
	}
}

func TestTheLogHasAtMost100RefusalsInTenSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		refuse := func(h api.Handler) func() {
			handler := api.Handle(api.Route{Path: "/route", Handler: h}, rules, newLog(&log))
			return func() { handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil)) }
		}
		full := refuse(func(http.ResponseWriter, *http.Request) error { return errFull })
		for range 1000 {
			full()
		}
		if got := strings.Count(log.String(), "\n"); got != 100 {
			t.Fatalf("1000 refusals are logged in %d lines, want 100", got)
		}
		time.Sleep(10 * time.Second) // in the synctest bubble
		log.Reset()
		full()
		lines := strings.Split(strings.TrimSpace(log.String()), "\n")
		if len(lines) != 2 || !strings.Contains(lines[0], "count=900") || !strings.Contains(lines[1], "msg=refused") {
			t.Errorf("the next window starts with %q", lines)
		}
	})
}

func TestAnErrorIsLoggedDuringAFloodOfRefusals(t *testing.T) {
	var log strings.Builder
	flood := true
	handler := api.Handle(api.Route{Handler: func(http.ResponseWriter, *http.Request) error {
		if flood {
			return errFull
		}
		return http.ErrNotSupported
	}}, rules, newLog(&log))
	for range 1000 {
		handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil))
	}
	flood = false
	handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil))
	if !strings.Contains(log.String(), "status=500") {
		t.Error("the error is not in the log")
	}
}

func TestAnUnknownMethodIsNotLogged(t *testing.T) {
	_, _, log := call(t, httptest.NewRequest("DIDCIDANN", "/", nil), func(http.ResponseWriter, *http.Request) error { return errFull })
	if !strings.Contains(log, "method=other") {
		t.Errorf("log = %q", log)
	}
}
