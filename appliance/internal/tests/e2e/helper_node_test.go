package e2e

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
)

// node is an Archon node as the relay sees it: the calls of a Gatekeeper that a wallet makes,
// with the answers and headers of the reference. It also has calls for administrators, which
// nobody must reach through a relay.
type node struct {
	*httptest.Server

	mu        sync.Mutex // guards the rest
	documents map[string]json.RawMessage
	files     map[string][]byte
	requests  []*http.Request // all that arrived, except testOfTheNode
}

// testOfTheNode is the call that a relay makes by itself, whenever a test of its node is due.
const testOfTheNode = "/api/v1/did/did:cid:bagaaieraaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"

func startNode(t testing.TB) *node {
	t.Helper()
	n := &node{documents: map[string]json.RawMessage{}, files: map[string][]byte{}}
	mux := http.NewServeMux()
	for path, answer := range map[string]string{
		"ready":                   `true`,
		"version":                 `{"version":"0.14.0","commit":"2afb0ed"}`,
		"status":                  `{"uptimeSeconds":60,"dids":{"total":2}}`,
		"registries":              `["local","hyperswarm"]`,
		"block/{registry}/{id}":   `null`,
		"search":                  `[]`,
		"db/reset":                `true`,
		"queue/{registry}":        `[]`,
		"events":                  `[]`,
		"did/{did}/genesis":       `{}`,
		"did/{did}/{rest...}":     `{}`,
		"lightning/supported":     `{"supported":true}`,
		"capabilities":            `{"didcomm":false,"lightning":true,"names":true}`,
		"didcomm-endpoint":        `{"endpoint":"https://node.example/didcomm"}`,
		"l402/payments/{payment}": `[]`,
	} {
		mux.HandleFunc("GET /api/v1/"+path, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, answer) })
	}
	mux.HandleFunc("GET /api/v1/did/{did}", n.resolve)
	mux.HandleFunc("POST /api/v1/did", n.operate)
	mux.HandleFunc("POST /api/v1/ipfs/{kind}", n.addFile)
	mux.HandleFunc("GET /api/v1/ipfs/{kind}/{cid}", n.file)
	mux.HandleFunc("POST /", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, `[]`) }) // also dids/remove
	n.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.RequestURI != testOfTheNode {
			n.mu.Lock()
			n.requests = append(n.requests, r.Clone(t.Context()))
			n.mu.Unlock()
		}
		h := w.Header()
		h.Set("Content-Type", "application/json; charset=utf-8")
		h.Set("X-Powered-By", "Express")
		h.Set("Access-Control-Allow-Origin", "*")
		h.Set("Set-Cookie", "session=1")
		mux.ServeHTTP(w, r)
	}))
	t.Cleanup(n.Close)
	return n
}

// resolve answers as the Gatekeeper does, which has a 200 for unknown DIDs too.
func (n *node) resolve(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	document, ok := n.documents[r.PathValue("did")]
	if !ok {
		io.WriteString(w, `{"didDocument":{},"didDocumentMetadata":{},"didResolutionMetadata":{"error":"notFound"}}`)
		return
	}
	fmt.Fprintf(w, `{"didDocument":%s,"didDocumentMetadata":{"versionSequence":"1"},"didResolutionMetadata":{}}`, document)
}

// operate creates a DID for a key, or changes the document of one.
func (n *node) operate(w http.ResponseWriter, r *http.Request) {
	var operation struct {
		Type      string
		DID       string
		PublicJWK json.RawMessage
		Doc       struct{ DIDDocument json.RawMessage }
	}
	body, err := io.ReadAll(r.Body)
	if err != nil || json.Unmarshal(body, &operation) != nil {
		http.Error(w, "Error: Invalid operation", http.StatusInternalServerError)
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if operation.Type == "update" {
		n.documents[operation.DID] = operation.Doc.DIDDocument
		io.WriteString(w, `true`)
		return
	}
	did := "did:cid:" + contentID(body)
	n.documents[did] = fmt.Appendf(nil, `{"id":%q,"verificationMethod":[{"id":"#key-1","controller":%q,"type":"EcdsaSecp256k1VerificationKey2019","publicKeyJwk":%s}]}`,
		did, did, operation.PublicJWK)
	fmt.Fprintf(w, "%q", did)
}

func contentID(content []byte) string {
	sum := sha256.Sum256(content)
	return "bagaaiera" + hex.EncodeToString(sum[:])
}

func (n *node) addFile(w http.ResponseWriter, r *http.Request) {
	content, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	id := contentID(content)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.files[id] = content
	w.Header().Set("Content-Type", "text/html; charset=utf-8") // as Express does for a string
	io.WriteString(w, id)
}

// file answers with the type and name that the query asks for, as the reference does.
func (n *node) file(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	content, ok := n.files[r.PathValue("cid")]
	n.mu.Unlock()
	if !ok {
		http.Error(w, `{"error":"Not Found"}`, http.StatusNotFound)
		return
	}
	if as := r.FormValue("type"); as != "" {
		w.Header().Set("Content-Type", as)
	}
	if name := r.FormValue("filename"); name != "" {
		w.Header().Set("Content-Disposition", fmt.Sprintf("attachment; filename=%q", name))
	}
	w.Write(content)
}

// seen returns the requests that arrived since the last call, as "GET /path?query".
func (n *node) seen() (lines []string) {
	for _, r := range n.take() {
		lines = append(lines, r.Method+" "+r.RequestURI)
	}
	return lines
}

// take returns the requests that arrived since the last call.
func (n *node) take() []*http.Request {
	n.mu.Lock()
	defer n.mu.Unlock()
	taken := n.requests
	n.requests = nil
	return taken
}

// wantPrivate fails the test if a request tells the node more than what it asks for.
func wantPrivate(t testing.TB, r *http.Request) {
	t.Helper()
	for name, values := range r.Header {
		if !slices.Contains([]string{"Accept", "Accept-Encoding", "Content-Length", "Content-Type", "User-Agent", "Via"}, name) {
			t.Errorf("%s %s: the node got %s: %q", r.Method, r.URL.Path, name, values)
		}
	}
	if agent := r.Header.Get("User-Agent"); strings.Contains(agent, "Mozilla") {
		t.Errorf("the node got User-Agent: %s", agent)
	}
}
