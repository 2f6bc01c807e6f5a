//go:build slow

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// relayFeatures returns the calls that clients can cause.
func relayFeatures() []feature {
	const friendsDID = "did:web:friend.example:didcomm"
	return []feature{
		{"copy-to a URL", callsInternet, policyTo("copy-to", friendsRelay+"/didcomm")},
		{"copy-to a did:web", callsInternet, policyTo("copy-to", friendsDID)},
		{"forward-to a URL", callsInternet, policyTo("forward-to", friendsRelay+"/didcomm")},
		{"forward-to a did:web", callsInternet, policyTo("forward-to", friendsDID)},
		{"route of OpenPayload", callsInternet, routeOfOpenPayload},
		{"TXT record of a persona", callsDNS, recordOfPersona},
		{"deliver to a name", callsInternet, deliverTo(friendsRelay)},
		{"deliver to an IPv4 address", callsInternet, deliverTo("https://" + outsideIPv4)},
		{"deliver to an IPv6 address", callsInternet, deliverTo("https://[" + outsideIPv6 + "]")},
		{"proof by did:web", callsInternet, proofBy("web", wallet.webDocument, "HOLDMAIL_RESOLVERS=web")},
		{"proof by a Gatekeeper", callsInternet, proofBy("cid", wallet.document, "ARCHON_GATEKEEPER_URL="+outsideGatekeeper)},
		{"call to a node", callsInternet, callToNode},
		{"domain in the hosts file", callsNobody, domainAtHome},
		{"alert to a domain in the hosts file", callsNobody, alertAtHome},
	}
}

// errorUnlessOK returns an error unless a has the status 200.
func errorUnlessOK(a answer) error {
	if a.Status != http.StatusOK {
		return fmt.Errorf("the answer is %d %s", a.Status, a.Body)
	}
	return nil
}

func deliverTo(url string) func(*testing.T, *household) {
	return func(t *testing.T, h *household) {
		r, bob := h.start(t), newWallet(t)
		packed := envelope(700, "for Bob", bob)
		h.needsTor(t, func() error { return errorUnlessOK(r.deliver(t, newWallet(t), url+"/didcomm", packed)) })
		wantMail(t, h.outside.friend, bob, string(packed))
	}
}

// policyTo sets a policy with a command, and waits until it has brought a message to the friend's relay.
func policyTo(command, target string) func(*testing.T, *household) {
	return func(t *testing.T, h *household) {
		r, ann := h.start(t), h.newOwner(t)
		h.runs(t, ann, "policy", command, target)
		packed := envelope(2000, "for Ann", wallet{DID: string(ann.DID)})
		h.causesCall(t, func() { mustDeposit(t, r, packed) })
		abroad := *ann
		abroad.machine = h.outside.command()
		eventually(t, 2*time.Minute, func() (bool, string) {
			if abroad.must(t, "fetch", h.outside.friend.URL) != "" {
				return true, ""
			}
			time.Sleep(time.Second) // each try is a process
			return false, fmt.Sprintf("the friend's relay has no mail\n%s", r.log)
		})
	}
}

func proofBy(method string, document func(wallet) string, setting string) func(*testing.T, *household) {
	return func(t *testing.T, h *household) {
		r, ann := h.start(t, setting), newWallet(t)
		ann.DID = h.outside.newDID(method, func(id string) string { return document(wallet{id, ann.key}) })
		h.needsTor(t, func() error {
			_, err := r.fetch(ann)
			return err
		})
		if method == "web" && h.state == torStopped {
			r.logs(t, "HOLDMAIL_HIDE_IP=off")
		}
	}
}

func callToNode(t *testing.T, h *household) {
	r := h.start(t, "HOLDMAIL_NODE_URL="+outsideNode)
	var a answer
	h.needsTor(t, func() error {
		a = r.send(t, request{Method: http.MethodGet, Path: "/api/v1/registries"})
		return errorUnlessOK(a)
	})
	if h.state == torStopped {
		r.logs(t, "HOLDMAIL_HIDE_IP=off")
	}
	if want := "hyperswarm"; !strings.Contains(string(a.Body), want) {
		t.Errorf("the answer is %s, want the node's with %q", a.Body, want)
	}
}

// The operator has chosen the node. A client names the same host, and must not get there.
func domainAtHome(t *testing.T, h *household) {
	const domain = "nas.example"
	h.nameItself(t, domain)
	var calls atomic.Int32
	serveTLS(t, h.listen(t, "127.0.0.1:443"), h.outside.ca.issue(t, domain), func(w http.ResponseWriter, _ *http.Request) {
		calls.Add(1)
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, "[]")
	})
	r := h.start(t, "HOLDMAIL_NODE_URL=https://"+domain, "HOLDMAIL_RESOLVERS=key,web")
	if err := errorUnlessOK(r.send(t, request{Method: http.MethodGet, Path: "/api/v1/registries"})); err != nil || h.tor.calls.Load() > 0 {
		t.Errorf("the call to the node: %v, after %d connections through Tor", err, h.tor.calls.Load())
	}
	ann := newWallet(t)
	ann.DID = "did:web:" + domain
	if _, err := r.fetch(ann); err == nil || calls.Load() != 1 {
		t.Errorf("the fetch of a did:web there: %v, and the host has got %d calls, want only the first", err, calls.Load())
	}
}

func alertAtHome(t *testing.T, h *household) {
	const domain = "push.example"
	h.nameItself(t, domain)
	var calls atomic.Int32
	serveTLS(t, h.listen(t, "127.0.0.1:443"), h.outside.ca.issue(t, domain), func(http.ResponseWriter, *http.Request) { calls.Add(1) })
	h.relay.Env = append(h.relay.Env, "HOLDMAIL_ALERT_URL=https://"+domain+"/topic", "HOLDMAIL_LOG_LEVEL=loud")
	_, stderr, _ := outcomeOf(t, h.relay.command("serve")) // a failed start posts an alert
	if calls.Load() != 1 || h.tor.calls.Load() > 0 {
		t.Errorf("the host has got %d alerts, and Tor %d connections, want 1 and 0: %s", calls.Load(), h.tor.calls.Load(), stderr)
	}
}

func routeOfOpenPayload(t *testing.T, h *household) {
	r, friend, ann := h.start(t, withOpenPayload), h.outside.friend, newPayloadOwner()
	for _, at := range []*relay{r, friend} {
		wantType(t, ann.register(t, at, payloadService("Relay", friend), payloadService("Cache", friend)), http.StatusAccepted)
	}
	e := ann.envelope(10, nil)
	h.causesCall(t, func() { r.mustRelay(t, "accepted", e) })
	ann.cache(friend).await(t, e)
}

// A TXT lookup cannot pass Tor.
func recordOfPersona(t *testing.T, h *household) {
	r := h.start(t, withOpenPayload)
	ann := withCacheAt(t, r)
	if h.state == ruleOff {
		claim := ann.claimDomain(t, r, "register_persona")
		h.outside.names.publish(claim.Record, claim.Value)
		r.wantDNSPersona(t, claim.submit(t, r))
		return
	}
	refused := func() {
		const remedy = "HOLDMAIL_HIDE_IP=off"
		a := r.postJSON(t, dnsPersonaPath+"/dns-challenges", extra{"operator_did": ann.DID, "action": "register_persona"})
		if a.Status == http.StatusOK || !strings.Contains(string(a.Body), remedy) {
			t.Errorf("the answer is %d %.300s, want a refusal with %q", a.Status, a.Body, remedy)
		}
	}
	h.duringOutage(t, refused)
	refused()
}
