package transport

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli"
)

const invited did.ID = "did:peer:2.Ez6LS"

func formWith(offer string) string {
	return `<html><section data-offer="` + base64.StdEncoding.EncodeToString([]byte(offer)) + `" hidden>`
}

// outcomeOf names what a query has found.
func outcomeOf(o Offer, err error) string {
	switch {
	case err == nil:
		return fmt.Sprint(o.UploadLimit)
	case errors.Is(err, ErrNoOffer):
		return "none"
	case cli.IsTemporary(err):
		return "down"
	}
	return err.Error()
}

func TestWhatAnAnswerSaysAboutTheOffer(t *testing.T) {
	form := formWith(`{"uploadLimit":7,"room":8,"lifetime":9}`)
	for _, tt := range []struct {
		status     int
		body, want string
	}{
		{200, `{"uploadLimit":7,"room":8,"lifetime":9}`, "7"},
		{200, `{"status":"ok"}`, "none"},
		{200, `{"uploadLimit":7`, "none"},
		{404, `{"error":"no such route"}`, "down"},
		{200, form, "7"},
		{200, strings.ReplaceAll(form, `"`, ""), "7"},
		{200, formWith(""), "none"},
		{200, formWith(`{"uploadLimit":"7"}`), "none"},
		{200, "<html>Log in", "none"},
		{200, "<html>" + strings.Repeat(" ", maxPageBytes) + form, "none"},
		{404, form, "down"},
		{408, "", "down"},
		{405, "", "none"},
		{500, "", "down"},
		{501, "", "none"},
		{429, "", "down"},
		{502, "", "down"},
		{530, "", "down"},
	} {
		relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			const types = "application/json, text/html;q=0.9" // release 12 looks for text/html in it
			if want := invited.Invitation("/didcomm"); r.RequestURI != want || r.Header.Get("Accept") != types {
				t.Errorf("the query is %s for %q, want %s for %q", r.RequestURI, r.Header.Get("Accept"), want, types)
			}
			if strings.HasPrefix(tt.body, "{") {
				w.Header().Set("Content-Type", "application/json; charset=utf-8")
			}
			w.WriteHeader(tt.status)
			io.WriteString(w, tt.body)
		}))
		line := Sender{}.LineTo(relay.URL + "/didcomm")
		if got := outcomeOf(line.Offer(t.Context(), invited)); got != tt.want {
			t.Errorf("%d %.40q: got %s, want %s", tt.status, tt.body, got, tt.want)
		}
		relay.Close()
		if got := outcomeOf(line.Offer(t.Context(), invited)); got != "down" {
			t.Errorf("without a server: got %s, want down", got)
		}
	}
}

func TestARefusedQueryForAnOfferNamesTheWait(t *testing.T) {
	for value, want := range map[string]time.Duration{
		"90": 90 * time.Second, "Mon, 01 Jan 2001 12:02:00 GMT": 2 * time.Minute, "soon": 0,
		"Thu, 01 Jan 1970 00:00:00 GMT": 0, "Fri, 31 Dec 9999 23:59:59 GMT": 0, "99999999999999999999": 0,
	} {
		relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Date", "Mon, 01 Jan 2001 12:00:00 GMT")
			w.Header().Set("Retry-After", value)
			w.WriteHeader(http.StatusServiceUnavailable)
		}))
		_, err := Sender{}.LineTo(relay.URL+"/didcomm").Offer(t.Context(), invited)
		relay.Close()
		if got := FailureIn(err).Wait; got != want {
			t.Errorf("Retry-After: %s: the wait is %v (%v), want %v", value, got, err, want)
		}
	}
}

func TestTheQueryForAnOfferStaysWithinTheOriginAndTheGuard(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("another origin was called") }))
	defer other.Close()
	for _, tt := range []struct {
		private        bool
		location, want string
	}{
		{false, invited.Invitation("/didcomm/"), "7"},
		{false, invited.Invitation("/reboot"), "none"},
		{false, invited.Invitation("/didcomm/") + "&reboot", "none"},
		{true, invited.Invitation("/form"), "7"},
		{true, invited.Invitation(other.URL + "/didcomm"), "none"},
		{true, invited.Invitation("/didcomm"), "none"},
	} {
		relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/didcomm" {
				http.Redirect(w, r, tt.location, http.StatusMovedPermanently)
				return
			}
			io.WriteString(w, formWith(`{"uploadLimit":7}`))
		}))
		defer relay.Close()
		if got := outcomeOf(Sender{Private: tt.private}.LineTo(relay.URL+"/didcomm").Offer(t.Context(), invited)); got != tt.want {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}

// mute is a transport that never answers. If it is true, it has a connection.
type mute bool

func (m mute) RoundTrip(r *http.Request) (*http.Response, error) {
	if m {
		httptrace.ContextClientTrace(r.Context()).GotConn(httptrace.GotConnInfo{})
	}
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestSilenceCountsOnlyOnAnOpenConnection(t *testing.T) {
	for isOpen, want := range map[mute]time.Duration{true: answerTimeout, false: time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			line := Sender{}.LineTo("https://relay.example")
			line.relay, _ = client.New(line.endpoint)
			line.relay.HTTP.Transport, line.url = isOpen, line.endpoint
			start := time.Now()
			_, err := line.Offer(t.Context(), invited)
			if errors.Is(err, ErrSilent) != bool(isOpen) || !cli.IsTemporary(err) || time.Since(start) != want {
				t.Errorf("open = %v: got %v after %v, want a temporary error after %v", isOpen, err, time.Since(start), want)
			}
		})
	}
}

func TestWhetherAFailedPostMayHaveArrived(t *testing.T) {
	for status, want := range map[int]bool{200: true, 403: false, 404: false, 408: true, 413: false, 429: false, 502: true} {
		relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			io.WriteString(w, "<html>")
		}))
		post := func() bool {
			return FailureIn(Sender{}.Send(t.Context(), relay.URL+"/didcomm", []byte("{}"))).MayHaveArrived
		}
		if got := post(); got != want {
			t.Errorf("%d: got %v, want %v", status, got, want)
		}
		if relay.Close(); post() {
			t.Error("a post without a connection may have arrived")
		}
	}
}
