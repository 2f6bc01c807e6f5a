package pull_test

import (
	"io"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// fakeScript is a handler that pull takes for a script.
type fakeScript struct{ *handler }

func (fakeScript) CheckStart(pull.Hook) error { return nil }

// print makes the handler answer as a script that prints output.
func (h *home) print(status int, output string) {
	h.handler.answer = func(d pull.Delivery) (webhook.Response, error) {
		io.WriteString(d.Stdout, output)
		return webhook.Response{Status: status, Headers: [][2]string{{"Content-Type", "text/plain"}}, Body: []byte(output)}, nil
	}
}

// pullOnceWith is like mustPullOnce with another handler.
func (h *home) pullOnceWith(to pull.Handler) {
	h.Helper()
	p, j := h.newPull(to)
	defer j.Close()
	p.Once = true
	if err := p.Run(h.Context()); err != nil {
		h.Fatal(err)
	}
}

// ask hands the request of a waiting sender to a handler. It returns the answer that the relay got, and the entry in the log.
func (h *home) ask(to pull.Handler, r webhook.Request) (webhook.Response, journal.Entry) {
	h.Helper()
	d := h.seal("d1", h.now, r)
	d.Live = true
	h.relay.add(d)
	h.pullOnceWith(to)
	h.expect("d1", "d1")
	return inspect(h.relay, func() webhook.Response { return h.relay.answers["d1"] }), h.entry(1)
}

func TestTheOutputOfAScriptStaysInTheLog(t *testing.T) {
	for _, tt := range []struct {
		name, options, output string
		status                int
		wantStatus            int // 0 leaves the response to the relay, which gives Twilio its empty document
		wantBody              string
		keptBack              bool
	}{
		{"accepted", "", "password", 200, 0, "", true},
		{"refused", "", "password", 400, 400, "", true},
		{"failed", "", "password", 503, 0, "", true},
		{"silent", "", "", 200, 0, "", false},
		{"accepted with the option", "answer=output", "hello", 200, 200, "hello", false},
		{"refused with the option", "answer=output", "no", 400, 400, "no", false},
		{"failed with the option", "answer=output", "password", 503, 0, "", false},
		{"silent with the option", "answer=output", "", 200, 0, "", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newHome(t)
			h.setOptions(tt.options)
			h.print(tt.status, tt.output)
			got, e := h.ask(fakeScript{h.handler}, post("{}"))
			if got.Status != tt.wantStatus || string(got.Body) != tt.wantBody || (len(got.Headers) > 0) != (tt.wantBody != "") {
				t.Errorf("the relay got %+v, want the status %d and the body %q", got, tt.wantStatus, tt.wantBody)
			}
			if logged := e.Targets[0]; logged.Stdout != tt.output || logged.KeptBack != tt.keptBack {
				t.Errorf("the log has %+v, want the output %q, kept back: %v", logged, tt.output, tt.keptBack)
			}
		})
	}
}

func TestTheSenderGetsTheAnswerOfAHandlerAndTheLogTheEndOfItsOutput(t *testing.T) {
	h, end := newHome(t), strings.Repeat("e", 4096)
	h.print(200, "start"+end)
	got, e := h.ask(h.handler, post("{}"))
	if logged := e.Targets[0]; string(got.Body) != "start"+end || logged.Stdout != end || logged.KeptBack {
		t.Errorf("the relay got %d bytes and the log %d, kept back: %v; want 4101, 4096 and false", len(got.Body), len(logged.Stdout), logged.KeptBack)
	}
}

func TestAChallengeGetsOnlyItsOwnValueFromAScript(t *testing.T) {
	withQuery := func(method, query string) webhook.Request {
		return webhook.Request{Method: method, URL: "https://relay.example/hooks/secret-id?" + query}
	}
	slack := post(`{"type":"url_verification","challenge":"a b"}`)
	for _, tt := range []struct {
		name    string
		request webhook.Request
		output  string
		passes  bool
	}{
		{"Slack", slack, "a b\n", true},
		{"Slack's JSON", slack, "{\n  \"challenge\": \"a b\"\n}\n", true},
		{"Meta", withQuery("GET", "hub.mode=subscribe&hub.challenge=42"), "42", true},
		{"Dropbox", withQuery("GET", "challenge=42"), "42", true},
		{"Graph", withQuery("POST", "validationToken=a%3A+b"), "a: b", true},
		{"Twitch", post(`{"challenge":"42"}`, [2]string{"Twitch-Eventsub-Message-Type", "webhook_callback_verification"}), "42", true},
		{"more lines", slack, "password\na b\n", false},
		{"more members", slack, `{"challenge":"a b","key":"password"}`, false},
		{"the member twice", slack, `{"challenge":"password","challenge":"a b"}`, false},
		{"text after the JSON", slack, `{"challenge":"a b"} password`, false},
		{"an empty value", withQuery("GET", "challenge="), `{"password":""}`, false},
		{"X", withQuery("GET", "crc_token=42"), `{"response_token":"sha256=1"}`, false},
		{"Zoom", post(`{"event":"endpoint.url_validation","payload":{"plainToken":"42"}}`), `{"plainToken":"42","encryptedToken":"1"}`, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newHome(t)
			h.print(200, tt.output)
			got, e := h.ask(fakeScript{h.handler}, tt.request)
			want := map[bool]string{true: tt.output}[tt.passes]
			if string(got.Body) != want || e.Targets[0].KeptBack == tt.passes || e.Answered && !tt.passes {
				t.Errorf("the relay got %q, and the log has %+v; want %q", got.Body, e, want)
			}
		})
	}
}
