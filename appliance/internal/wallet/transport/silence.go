package transport

import (
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli"
)

// minSilence is how long a failed call must take to count as a timeout. The error alone does not tell: Tor, proxies and
// forwarding relays each word timeouts differently, and a powered-off host on the local network is "unreachable" after
// three seconds.
const minSilence = 2 * time.Second

// timedOut reports whether a call failed because the relay did not respond in time. A slow upload that ends in a refusal
// does not count.
func timedOut(err error, took time.Duration) bool {
	if !cli.IsTemporary(err) {
		return false
	}
	status := FailureIn(err).status
	if answer, ok := errors.AsType[*client.Error](err); ok { // an error from another call, such as a fetch, has no Failure
		status = answer.Status
	}
	return status == http.StatusGatewayTimeout || took >= minSilence && (status == 0 || status == http.StatusRequestTimeout || status >= 500)
}

// Silences remembers the relays that have timed out. The zero value is ready, and safe for concurrent use. A nil one
// remembers nothing.
type Silences struct {
	mu     sync.Mutex // guards relays
	relays []string
}

// Note records the outcome of a call to a relay. After a timeout, the relay is silent until a call succeeds.
func (s *Silences) Note(relay string, err error, took time.Duration) {
	if s == nil || err != nil && !timedOut(err, took) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.relays = slices.DeleteFunc(s.relays, isRelay(relay))
	if err != nil {
		s.relays = append(s.relays, relay)
	}
}

// Order returns the routes with those to silent relays last.
func (s *Silences) Order(routes []did.Route) []did.Route {
	if s == nil {
		return routes
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var answering, silent []did.Route
	for _, r := range routes {
		if slices.ContainsFunc(s.relays, isRelay(r.URI)) {
			silent = append(silent, r)
		} else {
			answering = append(answering, r)
		}
	}
	return append(answering, silent...)
}

// isRelay returns a predicate that matches relay, which is a URL or a mediator's DID.
func isRelay(relay string) func(string) bool {
	return func(other string) bool { return other == relay || SameRelay(other, relay) }
}
