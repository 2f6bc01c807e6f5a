package transport

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
)

func TestTheFirstNodeSaysWhetherALookupMayWorkLater(t *testing.T) {
	down, unknown := resolve.ErrUnreachable, resolve.ErrNotFound
	noNode := fmt.Errorf("%w: %w", resolve.ErrUnreachable, errors.ErrUnsupported)
	for _, tt := range []struct{ first, second, want error }{
		{nil, down, down},
		{unknown, down, unknown},
		{down, unknown, down},
		{noNode, unknown, unknown},
	} {
		if got := decisive(tt.first, tt.second); got != tt.want {
			t.Errorf("of %v and %v, %v counts; want %v", tt.first, tt.second, got, tt.want)
		}
	}
}

func TestALetterWaitsForANodeAtTheDefaultAddress(t *testing.T) {
	noNode := missingNode{reworded{"your relay has no node", errors.Join(resolve.ErrUnreachable, errors.ErrUnsupported)}}
	got := decisive(noNode, resolve.ErrUnreachable)
	if !MayWorkLater(got) || !LacksNode(got) || !strings.HasPrefix(got.Error(), noNode.text) {
		t.Errorf("error = %v, may work later: %t; want the missing node as the reason, and a later try", got, MayWorkLater(got))
	}
}

func TestAFailedLookupSaysWhatToDo(t *testing.T) {
	const (
		cid     = "did:cid:ann"
		noCall  = `{"error":"no such call"}`
		unknown = `{"didDocument":{},"didResolutionMetadata":{"error":"notFound"}}`
	)
	for _, tt := range []struct {
		name, id, root string
		status         int
		body, want     string
		setting, later bool
	}{
		{"no node", cid, "", 404, noCall, "has no Archon node", true, false},
		{"Archon's relay", cid, "", 404, "<pre>Cannot GET /api/v1/did/x</pre>", "has no Archon node", false, true},
		{"a proxy's page", cid, "", 404, "not found", "does not pass on /api/v1/did", true, true},
		{"the node is down", cid, "", 502, `{"error":"gone\u001b"}`, `is down or unreachable (502: gone\x1b)`, false, true},
		{"the node wants money", cid, "", 402, "", "gives no usable answer (it answered 402)", false, true},
		{"an unknown DID", cid, "", 200, unknown, "does not know it; check the DID", false, false},
		{"an unknown DID below a path", cid, "/mail", 200, unknown, "does not know it; check the DID", false, false},
		{"another method without a node", "did:foo:ann", "", 404, noCall, "does not look up a did:foo itself", false, false},
		{"another method", "did:foo:ann", "", 200, unknown, "does not look up a did:foo itself", false, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			relay := httptest.NewServer(http.StripPrefix(tt.root, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(tt.status)
				fmt.Fprint(w, tt.body)
			})))
			defer relay.Close()
			_, err := Directory{Own: []string{relay.URL + tt.root + "/didcomm"}}.Party(t.Context(), did.ID(tt.id))
			text := fmt.Sprint(err)
			if !strings.Contains(text, tt.want) || !strings.Contains(text, "--gatekeeper") {
				t.Errorf("error = %s, want %q and --gatekeeper", text, tt.want)
			}
			if setting := strings.Contains(text, "HOLDMAIL_NODE_URL"); setting != tt.setting || MayWorkLater(err) != tt.later {
				t.Errorf("%s: names the setting: %t, may work later: %t; want %t and %t", text, setting, MayWorkLater(err), tt.setting, tt.later)
			}
		})
	}
}

func TestNoLetterWaitsForARelayWithoutANode(t *testing.T) {
	if noNode := fmt.Errorf("%w: %w", resolve.ErrUnreachable, errors.ErrUnsupported); MayWorkLater(noNode) || !MayWorkLater(resolve.ErrUnreachable) {
		t.Errorf("a later lookup may work without a node: %t, and after an outage: %t; want only the latter", MayWorkLater(noNode), MayWorkLater(resolve.ErrUnreachable))
	}
}
