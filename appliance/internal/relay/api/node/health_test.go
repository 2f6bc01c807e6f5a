package node

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

const unknownDID = `{"didDocument":{},"didResolutionMetadata":{"error":"notFound"}}`

// behaviour is how a node answers.
type behaviour func(*http.Request) (*http.Response, error)

func answers(status int, body string) behaviour {
	return func(r *http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: status, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body)), Request: r}, nil
	}
}

func isDown(*http.Request) (*http.Response, error) {
	return nil, &net.OpError{Op: "dial", Addr: &net.TCPAddr{IP: net.IPv4(10, 1, 2, 3)}, Err: syscall.ECONNREFUSED}
}

func hangs(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

// watchedNode is a node that can treat the calls of wallets and the relay's tests differently.
type watchedNode struct {
	*API
	onCall, onTest behaviour
	tests          int
}

func newWatchedNode(onCall, onTest behaviour) *watchedNode {
	n := &watchedNode{onCall: onCall, onTest: onTest, API: New(Options{
		URL: "http://node.invalid", MaxCalls: 1, IdleTimeout: time.Minute,
		Limits: func(*http.Request) []quota.Limit { return nil },
		Charge: func(_ ratelimit.Class, h api.Handler) api.Handler { return h },
	})}
	n.transport.RegisterProtocol("http", n)
	return n
}

func (n *watchedNode) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path != "/api/v1/did/did:cid:test" {
		return n.onCall(r)
	}
	n.tests++
	return n.onTest(r)
}

// call makes the look-up of a wallet that gives up after half a minute.
func (n *watchedNode) call(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	relay := api.Router("", api.NewLog(slog.New(slog.DiscardHandler)), n.Charge, api.Table{Routes: n.Routes(), Rules: n.Rules()})
	relay.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, "/api/v1/did/did:cid:ann", nil))
}

// check returns the problem after a check, or "".
func (n *watchedNode) check(t *testing.T) string {
	n.Check(t.Context(), "did:cid:test")
	if _, problem := n.State(); problem != nil {
		return problem.Error()
	}
	return ""
}

func TestOnlyAFailedTestIsAProblem(t *testing.T) {
	well, refusal := answers(200, unknownDID), answers(500, "Error: Invalid operation")
	for name, tt := range map[string]struct {
		onCall, onTest behaviour
		want           string
	}{
		"a refused operation":  {refusal, well, ""},
		"a bad request":        {answers(400, ""), well, ""},
		"one slow call":        {hangs, well, ""},
		"a rate limit":         {answers(429, ""), answers(429, ""), ""},
		"an older node":        {refusal, answers(404, `{"error":"DID not found"}`), ""},
		"down":                 {isDown, isDown, "the node cannot be reached: connection refused"},
		"hangs":                {hangs, hangs, "the node did not answer in time"},
		"broken":               {refusal, refusal, "the node answered a look-up with 500"},
		"redirects":            {answers(301, ""), answers(301, ""), "the node answered a look-up with 301"},
		"asks for payment":     {answers(402, "{}"), answers(402, "{}"), "the node answered a look-up with 402"},
		"a web page":           {refusal, answers(200, "<html>"), "the answer to a look-up does not come from a node"},
		"another program":      {refusal, answers(200, `{"status":"ok"}`), "the answer to a look-up does not come from a node"},
		"another's 404":        {refusal, answers(404, `{"message":"no route"}`), "the node answered a look-up with 404"},
		"a relay":              {refusal, answers(404, `{"error":"no such call"}`), "the node answered a look-up with 404"},
		"a proxy without node": {answers(404, "not found"), answers(404, "not found"), "the node answered a look-up with 404"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newWatchedNode(tt.onCall, tt.onTest)
				n.call(t)
				n.call(t)
				if got := n.check(t); got != tt.want || n.tests != 1 {
					t.Errorf("the problem after %d tests is %q, want %q after one", n.tests, got, tt.want)
				}
			})
		})
	}
}

func TestTheNodeIsTestedEachMinuteAndUntilItAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newWatchedNode(isDown, answers(200, unknownDID))
		want := func(when string, problem bool, tests int) {
			t.Helper()
			if got := n.check(t); (got != "") != problem || n.tests != tests {
				t.Errorf("%s: %q after %d tests, want a problem = %t after %d", when, got, n.tests, problem, tests)
			}
		}
		want("at the start", false, 1)
		n.onTest = isDown
		want("right after that", false, 1)
		n.call(t)
		want("after a failed call", true, 2)
		want("without a call", true, 3)
		n.onTest = answers(429, "")
		want("at a rate limit, which may be a proxy's", true, 4)
		n.onTest = answers(200, unknownDID)
		want("when the node is back", false, 5)
		n.onTest = answers(429, "")
		time.Sleep(testInterval)
		want("at a short rate limit", false, 6)
		time.Sleep(maxLimited)
		want("at a long one", true, 7)
		n.onTest = answers(200, unknownDID)
		want("after it", false, 8)
		n.onTest = isDown
		time.Sleep(testInterval)
		want("when it has died without a call", true, 9)
	})
}
