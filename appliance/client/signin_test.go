package client

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/posting"
)

func TestARefusedDIDNamesItsRemedy(t *testing.T) {
	const cid = "did:cid:ann"
	unresolved := Error{Status: 503, Message: posting.Unresolved}
	badSignature := Error{Status: 401, Message: "signature verification failed"}
	for _, tt := range []struct {
		name       string
		id         did.ID
		refusal    Error
		state      string // what the relay says of its Gatekeeper, or ""
		status     int    // the relay's answer to a look-up
		body, want string // want is "" for no remedy
		lasting    bool
	}{
		{"not on the list", cid, Error{Status: 403, Message: posting.NotServed}, "", 0, "", "mailbox allow did:cid:ann", false},
		{"a proxy's 403", cid, Error{Status: 403}, "", 0, "", "", false},
		{"no node", cid, unresolved, "missing", 0, "", "HOLDMAIL_NODE_URL", true},
		{"the node is down", cid, unresolved, "down", 0, "", "node is down, so", false},
		{"an older relay without a node", cid, unresolved, "", 404, `{"error":"no such call"}`, "HOLDMAIL_NODE_URL", true},
		{"an older relay with a dead node", cid, unresolved, "", 502, "", "node is down, so", false},
		{"an older relay behind a proxy", cid, unresolved, "", 404, "", "is down, or is not set", false},
		{"a did:web", "did:web:ann.example", unresolved, "", 0, "", "HOLDMAIL_RESOLVERS has web", false},
		{"an unknown DID", cid, badSignature, "", 200, `{"didResolutionMetadata":{"error":"notFound"}}`, "does not know your DID", false},
		{"a wrong key", cid, badSignature, "", 200, `{"didDocument":{"id":"did:cid:ann"}}`, "knows your DID", false},
		{"Archon's relay with a dead node", cid, badSignature, "", 502, "", "node is down, so", false},
		{"a busy relay", cid, unresolved, "up", 404, `{"error":"no such call"}`, "", false},
		{"a relay without that resolver", cid, badSignature, "off", 0, "", "add gatekeeper to HOLDMAIL_RESOLVERS", false},
		{"a did:key", "did:key:z6Mk", badSignature, "", 0, "", "", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/didcomm"+posting.GatekeeperPath {
					fmt.Fprintf(w, `{"state":%q}`, tt.state)
					return
				}
				if tt.status == 0 || r.URL.Path != "/api/v1/did/"+string(tt.id) {
					t.Errorf("the client has asked for %s", r.URL)
					return
				}
				w.WriteHeader(tt.status)
				fmt.Fprint(w, tt.body)
			}))
			defer relay.Close()
			c, err := New(relay.URL + "/didcomm")
			if err != nil {
				t.Fatal(err)
			}
			err = c.explainSignIn(t.Context(), tt.id, &tt.refusal)
			remedy := strings.TrimPrefix(err.Error(), tt.refusal.Error())
			if !strings.Contains(remedy, tt.want) || (remedy == "") != (tt.want == "") || !errors.Is(err, &tt.refusal) {
				t.Errorf("error = %v, want the refusal with %q", err, tt.want)
			}
			if got := errors.Is(err, errors.ErrUnsupported); got != tt.lasting {
				t.Errorf("%v: lasting = %t, want %t", err, got, tt.lasting)
			}
		})
	}
}
