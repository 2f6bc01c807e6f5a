package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// browserWallet is the reference's web wallet, which knows one URL. It makes the requests that
// the reference's client library makes, in a browser that sends headers of its own.
type browserWallet struct {
	wallet
	relay *relay
	calls []string // with their answers
}

// call makes one request as a browser does, after a preflight if the request needs one.
func (w *browserWallet) call(t testing.TB, method, path, contentType, body string) answer {
	t.Helper()
	headers := map[string]string{
		"Accept":          "application/json, text/plain, */*",
		"Accept-Language": "de-AT",
		"Cookie":          "session=of-the-owner",
		"Origin":          webWallet,
		"Referer":         webWallet + "/",
		"User-Agent":      "Mozilla/5.0",
		// What a proxy in front of the relay adds.
		"Cf-Connecting-Ip": "203.0.113.9",
		"Forwarded":        "for=203.0.113.9",
		"X-Forwarded-For":  "203.0.113.9",
		"X-Real-Ip":        "203.0.113.9",
		// What the client library adds if the owner has once set a key.
		"Authorization":      "Bearer admin",
		"X-Archon-Admin-Key": "admin",
	}
	preflight := w.relay.send(t, request{http.MethodOptions, path, map[string]string{
		"Origin":                         webWallet,
		"Access-Control-Request-Method":  method,
		"Access-Control-Request-Headers": "content-type,x-archon-admin-key,authorization",
	}, ""})
	if preflight.Status/100 != 2 || preflight.Header.Get("Access-Control-Allow-Origin") != "*" {
		t.Errorf("preflight for %s %s: %d %v", method, path, preflight.Status, preflight.Header)
	}
	maps.Copy(headers, header("Content-Type", contentType))
	a := w.relay.send(t, request{method, path, headers, body})
	if origins := a.Header.Values("Access-Control-Allow-Origin"); !slices.Equal(origins, []string{"*"}) {
		t.Errorf("%s %s allows the origins %q, want * once", method, path, origins)
	}
	for _, name := range []string{"Set-Cookie", "X-Powered-By"} {
		if value := a.Header.Get(name); value != "" {
			t.Errorf("%s %s: the wallet got %s: %s", method, path, name, value)
		}
	}
	w.calls = append(w.calls, fmt.Sprintf("%s %s -> %d %s", method, path, a.Status, a.Body))
	return a
}

func (w *browserWallet) get(t testing.TB, path string) answer {
	t.Helper()
	return w.call(t, http.MethodGet, path, "", "")
}

func (w *browserWallet) post(t testing.TB, path string, body any) answer {
	t.Helper()
	text, err := json.Marshal(body)
	if err != nil {
		t.Fatal(err)
	}
	return w.call(t, http.MethodPost, path, "application/json", string(text))
}

// TestAWalletNeedsOnlyTheURLOfTheRelay follows the reference's wallet from its first start to the
// first message. The order of the calls is that of its source (packages/keymaster and
// packages/clients of archetech/archon, 2026).
func TestAWalletNeedsOnlyTheURLOfTheRelay(t *testing.T) {
	n := startNode(t)
	r := startRelay(t, "HOLDMAIL_NODE_URL="+n.URL, "ARCHON_GATEKEEPER_URL=", "HOLDMAIL_PUBLIC_URL=https://pi.example")
	w := &browserWallet{wallet: newWallet(t), relay: r}

	// It starts, and shows what its node offers.
	if a := w.get(t, "/api/v1/lightning/supported"); a.Status != http.StatusNotFound {
		t.Errorf("Lightning: %d, want 404, which means no", a.Status)
	}
	wantJSON(t, w.get(t, "/api/v1/ready"), `true`)
	wantJSON(t, w.get(t, "/api/v1/version"), `{"version":"0.14.0","commit":"2afb0ed"}`)
	wantJSON(t, w.get(t, "/api/v1/registries"), `["local","hyperswarm"]`)

	// The owner creates an identity.
	wantJSON(t, w.get(t, "/api/v1/block/hyperswarm/latest"), `null`)
	var document struct {
		VerificationMethod []struct{ PublicKeyJWK map[string]string }
	}
	if err := json.Unmarshal([]byte(w.document()), &document); err != nil {
		t.Fatal(err)
	}
	decode(t, w.post(t, "/api/v1/did", map[string]any{"type": "create", "publicJwk": document.VerificationMethod[0].PublicKeyJWK}), &w.DID)
	var resolved struct{ DIDDocument map[string]any }
	decode(t, w.get(t, "/api/v1/did/"+w.DID), &resolved)

	// The owner publishes an address for mail, which is the relay's.
	wantJSON(t, w.get(t, "/api/v1/capabilities"), `{"didcomm":true,"lightning":false,"names":false,"cashu":false}`)
	var own struct{ Endpoint string }
	decode(t, w.get(t, "/api/v1/didcomm-endpoint"), &own)
	if own.Endpoint != "https://pi.example/didcomm" {
		t.Errorf("endpoint = %q, want the relay's", own.Endpoint)
	}
	decode(t, w.get(t, "/api/v1/did/"+w.DID), &resolved)
	resolved.DIDDocument["service"] = []any{map[string]any{
		"id":              w.DID + "#didcomm",
		"type":            "DIDCommMessaging",
		"serviceEndpoint": map[string]any{"uri": own.Endpoint, "accept": []string{"didcomm/v2"}, "routingKeys": []string{}},
	}}
	wantJSON(t, w.get(t, "/api/v1/block/hyperswarm/latest"), `null`)
	update := map[string]any{"type": "update", "did": w.DID, "doc": map[string]any{"didDocument": resolved.DIDDocument}}
	wantJSON(t, w.post(t, "/api/v1/did", update), `true`)

	// A friend with the same node sends a message, and the owner reads and removes it.
	decode(t, w.get(t, "/api/v1/did/"+w.DID), &resolved)
	if resolved.DIDDocument["service"] == nil {
		t.Errorf("document = %v, want one with the address for mail", resolved.DIDDocument)
	}
	packed := string(envelope(600, "hello", w.wallet))
	var filed struct{ IDs []string }
	decode(t, w.call(t, http.MethodPost, "/didcomm/api/v1/messages", "application/didcomm-encrypted+json", packed), &filed)
	prove := func(ids ...string) json.RawMessage {
		var issued struct{ Challenge string }
		decode(t, w.get(t, "/didcomm/api/v1/challenge"), &issued)
		return w.proof(issued.Challenge, ids...)
	}
	var inbox struct{ Messages []message }
	decode(t, w.post(t, "/didcomm/api/v1/messages/fetch", prove()), &inbox)
	if len(inbox.Messages) != 1 || inbox.Messages[0].Message != packed {
		t.Errorf("inbox = %+v, want the envelope", inbox.Messages)
	}
	wantJSON(t, w.post(t, "/didcomm/api/v1/messages/remove", prove(filed.IDs...)), `{"removed":1}`)

	// The owner stores a picture and downloads it.
	stored := w.call(t, http.MethodPost, "/api/v1/ipfs/stream", "application/octet-stream", "a picture")
	download := w.get(t, "/api/v1/ipfs/stream/"+string(stored.Body)+"?filename=cat.png&type=image%2Fpng")
	if string(download.Body) != "a picture" || download.Header.Get("Content-Type") != "image/png" || !strings.Contains(download.Header.Get("Content-Disposition"), "cat.png") {
		t.Errorf("download = %q %v", download.Body, download.Header)
	}

	t.Logf("the calls of the wallet:\n%s", strings.Join(w.calls, "\n"))
	for _, q := range n.take() {
		if q.Header.Get("User-Agent") != "Go-http-client/1.1" { // the relay's own question for a key
			wantPrivate(t, q)
		}
	}
}

func TestOnlyTheCallsOfWalletsReachTheNode(t *testing.T) {
	n := startNode(t)
	r := startRelay(t, "HOLDMAIL_NODE_URL="+n.URL)
	// send writes the bytes of a request, which a client library might clean up.
	send := func(text string) (status int) {
		t.Helper()
		conn, err := net.Dial("tcp", strings.TrimPrefix(r.URL, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := io.WriteString(conn, text); err != nil {
			t.Fatal(err)
		}
		answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		answer.Body.Close()
		return answer.StatusCode
	}
	for _, line := range []string{
		"POST /api/v1/dids/remove", "POST /api/v1/dids/import", "GET /api/v1/db/reset", "GET /api/v1/queue/hyperswarm", "POST /api/v1/batch/import",
		"GET /api/v1/did/..", "GET /api/v1/did/%2e%2e/", "GET /api/v1/did/..%2fdb%2freset", "GET /api/v1/did/%252e%252e%252fdb%252freset",
		"GET /api/v1/block/../events", "GET /api/v1/block/%2e%2e/events", "GET /api/v1/did/did:cid:ann/../../db/reset",
		"GET //api/v1/db/reset", "GET /api/v1//ready", "GET /didcomm/api/v1/ready", "POST /didcomm/api/v1/dids",
		"DELETE /api/v1/did/did:cid:ann", "PUT /api/v1/ipfs/json", "CONNECT /api/v1/ready", "get /api/v1/ready", "POST /api/v1/ready",
		"GET http://127.0.0.1/api/v1/db/reset", "OPTIONS *",
	} {
		status := send(line + " HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n")
		if got := n.seen(); got != nil || status/100 != 4 && !strings.HasPrefix(line, "OPTIONS") {
			t.Errorf("%s: %d, and the node got %q; want a refusal", line, status, got)
		}
	}
	// A second request in the body of the first stays in it.
	const inner = "GET /api/v1/db/reset HTTP/1.1\r\nHost: x\r\n\r\n"
	send(fmt.Sprintf("POST /api/v1/query HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", len(inner), inner))
	send(fmt.Sprintf("POST /api/v1/query HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(inner), inner))
	send(fmt.Sprintf("GET /api/v1/ready HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s", len(inner), inner))
	for _, got := range n.seen() {
		if got != "POST /api/v1/query" && got != "GET /api/v1/ready" {
			t.Errorf("the node got %s", got)
		}
	}
}

func TestARelayWithoutANodeHasNoneOfItsCalls(t *testing.T) {
	r := startRelay(t)
	for _, path := range []string{"/api/v1/ready", "/api/v1/status", "/api/v1/did/did:cid:ann", "/api/v1/ipfs/json/bafy"} {
		wantRefusal(t, r.send(t, request{Method: http.MethodGet, Path: path}), http.StatusNotFound)
	}
	wantRefusal(t, r.post(t, "/api/v1/did", "application/json", "{}"), http.StatusNotFound)
}

func TestMailWorksWhileTheNodeIsDown(t *testing.T) {
	r := startRelay(t, "HOLDMAIL_NODE_URL=http://"+porttest.Closed(t))
	if said := wantRefusal(t, r.send(t, request{Method: http.MethodGet, Path: "/api/v1/ready"}), http.StatusBadGateway); said != "the node cannot be reached" {
		t.Errorf("error = %q", said)
	}
	wantJSON(t, r.send(t, request{Method: http.MethodGet, Path: "/api/v1/capabilities"}), `{"didcomm":true,"lightning":false,"names":false,"cashu":false}`)
	wantMail(t, r, newWallet(t))
}
