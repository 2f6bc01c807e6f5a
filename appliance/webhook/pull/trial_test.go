package pull_test

import (
	"crypto/sha1"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// postTrial returns what a relay gets from Relay.Test for the first hook.
func (h *home) postTrial(eventType string, body []byte) (r webhook.Request, token string, err error) {
	h.Helper()
	posted := make(chan webhook.Request, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) {
		r := webhook.Request{Method: q.Method, URL: "https://relay.example" + q.RequestURI}
		r.Body, _ = io.ReadAll(q.Body)
		for name := range q.Header {
			r.Headers = append(r.Headers, [2]string{name, q.Header.Get(name)})
		}
		posted <- r
	}))
	defer server.Close()
	relay, err := pull.NewRelay(server.URL, h.key.Token(), "")
	if err != nil {
		h.Fatal(err)
	}
	if token, _, err = relay.Test(h.Context(), h.key, h.hooks[0], eventType, body, webhook.Request{}); err != nil {
		return r, "", err
	}
	return <-posted, token, nil
}

// trials returns the tokens in the log.
func (h *home) trials() (tokens []string) {
	h.Helper()
	j, err := journal.Open(h.journal, h.key, h.limits)
	if err != nil {
		h.Fatal(err)
	}
	defer j.Close()
	for e := range j.Oldest() {
		tokens = append(tokens, e.Trial)
	}
	return tokens
}

func TestTrialsOfEachSenderPassAndAreNoRepeats(t *testing.T) {
	all, withTypes := signature.Names(), signature.NamesWithTypes()
	senders := slices.DeleteFunc(strings.Fields(strings.ReplaceAll(all, ",", "")), func(word string) bool {
		var h pull.Hook
		return h.Set("verify", word) != nil || word == "teams" || word == "googlechat" // pull would call for their keys
	})
	if len(senders) < 9 {
		t.Fatalf("the senders are %q", senders)
	}
	for _, sender := range append(senders, "") {
		t.Run(sender, func(t *testing.T) {
			h := newHomeFor(t, sender)
			h.now, h.hooks[0].Paths = time.Now().Truncate(time.Millisecond), []string{"/in grüße/", "/other"}
			if sender != "" && strings.Contains(withTypes, sender+" (") {
				h.hooks[0].On = []string{"made"}
			}
			var tokens []string
			for i := range 2 {
				r, token, err := h.postTrial("", nil)
				if err != nil || strings.Contains(fmt.Sprint(r.Headers), h.key.Token()) {
					t.Fatalf("posted %+v, %v; want no token of the relay in it", r, err)
				}
				h.receive(fmt.Sprint("d", i+1), r)
				h.receive(fmt.Sprint("copy", i+1), r)
				tokens = append(tokens, token, token)
			}
			h.expectHanded("d1 d2")
			if got := h.trials(); !slices.Equal(got, tokens) || h.handler.got[0].Path != "/in grüße/" {
				t.Errorf("the log has the tokens %q, want %q; the path is %q", got, tokens, h.handler.got[0].Path)
			}
		})
	}
}

func TestATrialWithTheBodyOfARealEventMakesNeitherARepeat(t *testing.T) {
	h := newHomeFor(t, "github")
	event := eventOf("github", "e1", h.now)
	for i, isReal := range []bool{false, true, false} {
		r, _, err := h.postTrial("push", event.Body)
		if err != nil {
			t.Fatal(err)
		}
		if isReal {
			r = event
		}
		h.receive(fmt.Sprint("d", i+1), r)
	}
	h.expectHanded("d1 d2 d3")
}

func TestTheMarkOfATrialGetsNoOtherRequestHandedOverAgain(t *testing.T) {
	h := newHomeFor(t, "stripe")
	trial, _, err := h.postTrial("", nil)
	if err != nil {
		t.Fatal(err)
	}
	event := eventOf("stripe", "e1", h.now)
	h.receive("d1", event)
	event.Headers = append(event.Headers, [2]string{"Holdmail-Test", trial.Values("Holdmail-Test")[0]})
	h.receive("d2", event)
	h.expectHanded("d1")
	if got := h.trials(); !slices.Equal(got, []string{"", ""}) {
		t.Errorf("the log has the tokens %q, want none", got)
	}
}

func TestATrialGetsOnlyATypeThatIsCertain(t *testing.T) {
	for _, tt := range []struct{ sender, on, given, want string }{
		{"github", "push", "", "[push]"},
		{"github", "push", "release", "[release]"},
		{"github", "push,release", "", "[ping]"},
		{"github", "pull*", "", "[ping]"},
		{"github", "", "push,release", "want one type"},
		{"github", "", "a\r\nb: c", "want one type"},
		{"twilio", "", "push", "have no type"},
		{"", "", "push", "hook set app --verify"},
	} {
		h := newHomeFor(t, tt.sender)
		h.hooks[0].On = strings.FieldsFunc(tt.on, func(c rune) bool { return c == ',' })
		r, _, err := h.postTrial(tt.given, nil)
		if got := fmt.Sprint(r.Values("X-Github-Event"), err); !strings.Contains(got, tt.want) {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}

func TestTheDefaultBodyOfATestMeetsTheConditions(t *testing.T) {
	for options, want := range map[string]string{
		"": `{}`,
		"if=ref=a,b if=ref=b if=n=1.50 if=on=true if=id=007":     `{"id":"007","n":1.50,"on":true,"ref":"b"}`,
		`if=commits.1.author.name=Ann if=a\.b= if=years.2026=[]`: `{"a.b":"","commits":[null,{"author":{"name":"Ann"}}],"years":{"2026":"[]"}}`,
		"verify=stripe on=paid if=data.n=1":                      `{"type":"paid","data":{"n":1}}`,
		"verify=slack on=message if=event.channel=C1":            `{"event":{"type":"message","channel":"C1"},"type":"event_callback"}`,
	} {
		h := newHome(t)
		h.setOptions(options)
		if r, _, err := h.postTrial("", nil); err != nil || string(r.Body) != want {
			t.Errorf("%s: the body is %s, %v; want %s", options, r.Body, err, want)
		}
	}
}

func TestATestHasTheUsualHeadersOfItsSender(t *testing.T) {
	for _, tt := range []struct{ sender, header, want string }{
		{"github", "X-Hub-Signature", fmt.Sprintf("^sha1=%x$", mac(sha1.New, senderSecret, "{}"))},
		{"github", "User-Agent", "^GitHub-Hookshot/"},
		{"gitlab", "X-Gitlab-Event-UUID", "^[0-9a-f-]{36}$"},
		{"shopify", "X-Shopify-Shop-Domain", `\.myshopify\.com$`},
		{"shopify", "X-Shopify-API-Version", `^\d{4}-\d\d$`},
		{"shopify", "X-Shopify-Triggered-At", `^\d{4}-.*Z$`},
	} {
		r, _, err := newHomeFor(t, tt.sender).postTrial("", nil)
		if got := strings.Join(r.Values(http.CanonicalHeaderKey(tt.header)), ", "); err != nil || !regexp.MustCompile(tt.want).MatchString(got) {
			t.Errorf("%s of %s is %q, %v; want %s", tt.header, tt.sender, got, err, tt.want)
		}
	}
}
