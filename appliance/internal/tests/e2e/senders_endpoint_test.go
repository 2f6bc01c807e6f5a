//go:build slow

package e2e

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
)

func TestTheEndpointTakesTheSameDepositsAsTheMessagesPath(t *testing.T) {
	t.Parallel()
	r := startRelayWithBudgets(t, "ARCHON_DIDCOMM_UPLOAD_LIMIT=20kb", "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES=50000",
		"ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=3600")
	w := newWallet(t)
	packed := string(envelope(1000, "hello", w))
	quoted, err := json.Marshal(packed)
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"/", "/didcomm", "/didcomm/"} {
		for _, body := range []struct{ kind, text string }{{packedType, packed}, {"application/json", packed}, {"", `{"message":` + string(quoted) + `}`}} {
			wantType(t, r.post(t, path, body.kind, body.text), http.StatusAccepted)
		}
		wantRefusal(t, r.post(t, path, packedType, "{}"), http.StatusBadRequest)
		wantRefusal(t, r.post(t, path, packedType, string(envelope(20<<10+1, "large", w))), http.StatusRequestEntityTooLarge)
	}
	for range 2 {
		wantType(t, r.mustCallFrom(t, "203.0.113.1", http.MethodPost, "/didcomm", envelope(20<<10, "budget", newWallet(t))), http.StatusAccepted)
	}
	wantOverBudget(t, r.mustCallFrom(t, "203.0.113.1", http.MethodPost, "/didcomm", envelope(20<<10, "budget", w)))
}

func TestTheEndpointExplainsItselfInABrowser(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	for _, path := range []string{"/", "/didcomm"} {
		a := r.send(t, request{Method: http.MethodGet, Path: path})
		if a.Status != http.StatusOK || !strings.HasPrefix(a.Header.Get("Content-Type"), "text/plain") || !strings.Contains(string(a.Body), "DIDComm mailbox") {
			t.Errorf("GET %s = %d %v %q", path, a.Status, a.Header, a.Body)
		}
	}
}

func TestAnEnvelopeThatNobodyCanReadIsRefused(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	for _, id := range []string{"did:key:zabc", "did:jwk:e30", "did:peer:2.Ez6LSj72tK8brWgZja8NLRwPigth2T9QRiG1uH9oKZuKjdh9p"} {
		packed := string(envelope(600, "lost", wallet{DID: id}))
		wantRefusal(t, r.post(t, "/didcomm", packedType, packed), http.StatusBadRequest)
		wantRefusal(t, r.post(t, "/api/v1/messages", packedType, packed), http.StatusBadRequest)
	}
}
