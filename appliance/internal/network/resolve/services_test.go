package resolve_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// host answers the requests for documents as a public host does.
type host struct {
	document string
	err      error
	asked    []string
}

func (h *host) Get(_ context.Context, from safehttp.Endpoint, _ string, accept func([]byte) error) error {
	h.asked = append(h.asked, from.String())
	if h.err != nil {
		return h.err
	}
	return accept([]byte(h.document))
}

const (
	relayDID      = did.ID("did:web:relay.example%3A8443:didcomm")
	relayDocument = `{"id":"did:web:relay.example%3A8443:didcomm","service":[{"id":"#cache","type":"Cache","serviceEndpoint":"https://relay.example"}]}`
)

var relayServices = []did.Service{{ID: "#cache", Types: []string{"Cache"}, Endpoints: []string{"https://relay.example"}}}

func TestServicesOfADocumentAreRequestedOnce(t *testing.T) {
	h := &host{document: relayDocument}
	s := resolve.NewServices(h, nil)
	for range 2 {
		if got, err := s.Services(t.Context(), relayDID); err != nil || !reflect.DeepEqual(got, relayServices) {
			t.Errorf("Services = %v, %v; want %v", got, err, relayServices)
		}
	}
	if fmt.Sprint(h.asked) != "[https://relay.example:8443/didcomm/did.json]" {
		t.Errorf("requested %v, want one document", h.asked)
	}
}

func TestServicesThatCannotBeFound(t *testing.T) {
	answer := func(status int) error {
		return &safehttp.Failure{Party: safehttp.Relay, Status: status, Message: "refused"}
	}
	for _, tt := range []struct {
		name string
		id   did.ID
		host host
		want error
	}{
		{"404", relayDID, host{err: answer(404)}, resolve.ErrNotFound},
		{"410", relayDID, host{err: answer(410)}, resolve.ErrNotFound},
		{"a redirect", relayDID, host{err: answer(302)}, resolve.ErrNotFound},
		{"500", relayDID, host{err: answer(500)}, resolve.ErrUnreachable},
		{"no answer in time", relayDID, host{err: context.DeadlineExceeded}, resolve.ErrUnreachable},
		{"another DID's document", relayDID + ":b", host{document: relayDocument}, resolve.ErrNotFound},
		{"HTML", relayDID, host{document: "<html>"}, resolve.ErrNotFound},
		{"an address as host", "did:web:127.0.0.1", host{document: relayDocument}, resolve.ErrNotFound},
		{"a method without a resolver", "did:cid:ann", host{document: relayDocument}, resolve.ErrNotFound},
		{"the short form of a did:peer:4", did.ID(long).Canonical(), host{}, resolve.ErrNotFound},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := resolve.NewServices(&tt.host, nil)
			if got, err := s.Services(t.Context(), tt.id); !errors.Is(err, tt.want) {
				t.Errorf("Services = %v, %v; want %v", got, err, tt.want)
			}
			tt.host = host{document: relayDocument}
			if _, err := s.Services(t.Context(), relayDID); err != nil {
				t.Errorf("the failure was remembered: %v", err)
			}
		})
	}
}

func TestServicesInTheDIDNeedNoRequest(t *testing.T) {
	s := resolve.NewServices(nil, nil)
	if got, err := s.Services(t.Context(), did.PeerID(relayServices)); err != nil || !reflect.DeepEqual(got, relayServices) {
		t.Errorf("Services = %v, %v; want %v", got, err, relayServices)
	}
	if got, err := s.Services(t.Context(), ann); err != nil || got != nil {
		t.Errorf("Services = %v, %v; want none for a did:key", got, err)
	}
}

func TestServicesFromAGatekeeper(t *testing.T) {
	const ann = `{"didDocument":{"id":"did:cid:ann","service":[{"id":"#cache","type":"Cache","serviceEndpoint":"https://relay.example"}]}}`
	s := resolve.NewServices(nil, newGatekeeper(t, respond(200, ann)))
	if got, err := s.Services(t.Context(), "did:cid:ann"); err != nil || !reflect.DeepEqual(got, relayServices) {
		t.Errorf("Services = %v, %v; want %v", got, err, relayServices)
	}
	if _, err := s.Services(t.Context(), "did:cid:bob"); !errors.Is(err, resolve.ErrNotFound) {
		t.Errorf("error = %v, want ErrNotFound for another DID's document", err)
	}
	s = resolve.NewServices(nil, gatekeeperAt(t, "http://"+porttest.Closed(t)))
	if _, err := s.Services(t.Context(), "did:cid:ann"); !errors.Is(err, resolve.ErrUnreachable) {
		t.Errorf("error = %v, want ErrUnreachable", err)
	}
}

// A client must not learn from a policy what answers in the network of the relay.
func TestServicesHidePrivateHosts(t *testing.T) {
	status := http.StatusOK
	var document atomic.Value
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(status)
		fmt.Fprint(w, document.Load())
	}))
	defer server.Close()
	id := did.ID("did:web:localhost%3A" + server.URL[strings.LastIndex(server.URL, ":")+1:])
	options := safehttp.Options{
		Private:  []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")},
		TLS:      &tls.Config{InsecureSkipVerify: true}, // the certificate is for example.com
		Clearnet: safehttp.Timeouts{Connect: time.Second, Total: time.Second},
	}
	courier := safehttp.NewCourier(options)
	failures := map[string]bool{}
	for _, tt := range []struct {
		id     did.ID
		status int
		text   string
	}{{id, 200, "<html>"}, {id, 404, ""}, {id, 500, ""}, {did.ID("did:web:localhost%3A" + porttest.ClosedPort(t)), 200, ""}} {
		status = tt.status
		document.Store(tt.text)
		start := time.Now()
		_, err := resolve.NewServices(courier, nil).Services(t.Context(), tt.id)
		if took := time.Since(start); !errors.Is(err, resolve.ErrUnreachable) || took < time.Second {
			t.Errorf("%v: error = %v after %v, want ErrUnreachable after a second", tt, err, took)
		}
		if f, ok := errors.AsType[*safehttp.Failure](err); ok {
			failures[f.Message] = true
		}
	}
	if len(failures) != 1 {
		t.Errorf("the failures differ: %v", failures)
	}
	status = http.StatusOK
	document.Store(`{"id":"` + string(id) + `"}`)
	options.Clearnet = safehttp.Timeouts{Connect: time.Minute, Total: time.Minute} // A busy machine needs more than a second.
	if _, err := resolve.NewServices(safehttp.NewCourier(options), nil).Services(t.Context(), id); err != nil {
		t.Errorf("a document at an allowed address: %v", err)
	}
}

// slowHost does not answer.
type slowHost struct{ asked atomic.Int32 }

func (h *slowHost) Get(ctx context.Context, _ safehttp.Endpoint, _ string, _ func([]byte) error) error {
	h.asked.Add(1)
	<-ctx.Done()
	return ctx.Err()
}

func TestServicesGiveUpSlowHosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h slowHost
		s := resolve.NewServices(&h, nil)
		start := time.Now()
		for i := range resolve.MaxServiceRequests + 4 {
			go func() {
				_, err := s.Services(t.Context(), relayDID+did.ID(fmt.Sprintf(":%d", i)))
				if took := time.Since(start); !errors.Is(err, resolve.ErrUnreachable) || took != 15*time.Second {
					t.Errorf("error = %v after %v, want ErrUnreachable after 15 seconds", err, took)
				}
			}()
		}
		synctest.Wait()
		if n := h.asked.Load(); n != resolve.MaxServiceRequests {
			t.Errorf("%d requests at the same time, want %d", n, resolve.MaxServiceRequests)
		}
		time.Sleep(15 * time.Second)
		synctest.Wait()
	})
}

func TestServicesAreLookedUpAgainAfterFiveMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &host{document: relayDocument}
		s := resolve.NewServices(h, nil)
		for _, want := range []int{1, 1, 2} {
			if _, err := s.Services(t.Context(), relayDID); err != nil || len(h.asked) != want {
				t.Errorf("%d requests, %v; want %d", len(h.asked), err, want)
			}
			time.Sleep(3 * time.Minute)
		}
	})
}
