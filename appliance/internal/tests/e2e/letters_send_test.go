package e2e

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
)

func TestAMessageArrivesOnceAfterLostAnswers(t *testing.T) {
	t.Parallel()
	r, bodies := startRelay(t), make(chan string, 100)
	var answers atomic.Bool
	lossy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		if req.Method != http.MethodPost {
			return
		}
		bodies <- string(body)
		if _, err := r.call(http.MethodPost, "/didcomm", didcrypt.MediaType, body); err != nil || !answers.Load() {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(http.StatusAccepted)
	}))
	defer lossy.Close()
	ann, bob := newPenPal(t).at(t, r.URL), newPenPal(t).at(t, lossy.URL)
	send := []string{"send", string(bob.DID), "once", "--retry", "1"}
	ann.fails(t, 75, "cannot be reached", send...)
	bob.reads(t, "once", "--relay", r.URL)
	answers.Store(true)
	if _, stderr, code := outcomeOf(t, ann.command(send...)); code != 0 || !strings.Contains(stderr, "a retry of an earlier message") {
		t.Errorf("the second send exits with %d and says %q", code, stderr)
	}
	bob.reads(t, "", "--relay", r.URL)
	first := <-bodies
	for len(bodies) > 0 { // a slow machine makes fewer tries
		if <-bodies != first {
			t.Error("a later try has other bytes than the first")
		}
	}
	ann.must(t, send...)
	bob.reads(t, "once", "--relay", r.URL)
	if <-bodies == first {
		t.Error("the next message has the bytes of the first")
	}
}

func TestSendWrapsAForwardForAMediator(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	ann, mediator, bob := newPenPal(t).at(t, r.URL), newPenPal(t).at(t, r.URL), newPenPal(t).at(t, r.URL)
	service := `{"t":"dm","s":{"uri":"` + string(mediator.DID) + `","a":["didcomm/v2"]}}`
	keys, _, _ := strings.Cut(string(bob.DID), ".S")
	behind := keys + ".S" + base64.RawURLEncoding.EncodeToString([]byte(service))
	ann.must(t, "send", behind, "for Bob")

	forward := mediator.reads(t, "?")[0]
	if forward.Type != "https://didcomm.org/routing/2.0/forward" || !strings.Contains(string(forward.Body), behind) {
		t.Fatalf("the mediator has got %+v", forward)
	}
	inner, err := os.ReadFile(forward.Attachments[0].Path)
	if err != nil {
		t.Fatal(err)
	}
	opened, err := didcrypt.Open(inner, []didcrypt.Secret{{KeyID: behind + did.AddressKey, Key: bob.secret(t).Key}}, did.ID.Party)
	if text, _ := opened.Message.Text(); err != nil || text != "for Bob" || opened.Sender != ann.DID {
		t.Errorf("Bob gets %+v, %v", opened, err)
	}
}

// documentOf returns a DID document with the signing key of an identity file, an X25519 key and an endpoint.
func documentOf(id did.ID, signing json.RawMessage, agreement didcrypt.Secret, endpoint string) string {
	return fmt.Sprintf(`{"id":%[1]q,"verificationMethod":[{"id":"#key-1","publicKeyJwk":%[2]s},
		{"id":%[3]q,"publicKeyJwk":{"kty":"OKP","crv":"X25519","x":%[4]q}}],"authentication":["#key-1"],"keyAgreement":[%[3]q],
		"service":[{"id":"#didcomm","type":"DIDCommMessaging","serviceEndpoint":%[5]q}]}`,
		id, signing, agreement.KeyID, base64.RawURLEncoding.EncodeToString(agreement.Key.PublicKey().Bytes()), endpoint)
}

func TestAnArchonIdentityIsLookedUpThroughTheRelay(t *testing.T) {
	t.Parallel()
	var document atomic.Value
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if w.Header().Set("Content-Type", "application/json"); req.URL.Path != "/api/v1/did/did:cid:ann" {
			io.WriteString(w, `{"didResolutionMetadata":{"error":"notFound"}}`)
			return
		}
		fmt.Fprintf(w, `{"didDocument":%s}`, document.Load())
	}))
	defer node.Close()
	r := startRelay(t, "HOLDMAIL_NODE_URL="+node.URL, "ARCHON_GATEKEEPER_URL="+node.URL)
	ann, bob := newPenPal(t), newPenPal(t, "ARCHON_GATEKEEPER_URL=").at(t, r.URL)
	imports := ann.command("identity", "import", "did:cid:ann")
	imports.Stdin = strings.NewReader(strings.Repeat("abandon ", 11) + "about")
	mustRun(t, imports)
	ann.must(t, "identity", "relays", r.URL)
	var file struct{ PrivateKeyJwk did.JWK }
	saved, _ := os.ReadFile(ann.path("identity.json"))
	if err := json.Unmarshal(saved, &file); err != nil {
		t.Fatal(err)
	}
	signing, _ := json.Marshal(file.PrivateKeyJwk)
	document.Store(documentOf("did:cid:ann", signing, ann.secret(t), r.URL+"/didcomm"))

	bob.must(t, "send", "did:cid:ann", "to Archon")
	ann.reads(t, "to Archon")
	ann.must(t, "send", string(bob.DID), "from Archon")
	bob.reads(t, "from Archon")
	ann.fails(t, 75, "cannot be looked up", "send", "did:cid:ann", "x")
	ann.must(t, "outbox", "--cancel", "all")
	ann.fails(t, 1, "DID not found", "send", "did:cid:nobody", "x", "--gatekeeper", node.URL)

	imported, err := identity.Open(ann.path("identity.json"))
	if err != nil {
		t.Fatal(err)
	}
	former := didcrypt.Secret{KeyID: imported.KeyID(), Key: imported.FormerAgreementKey()}
	document.Store(documentOf("did:cid:ann", signing, former, r.URL+"/didcomm"))
	bob.must(t, "send", "did:cid:ann", "to an older wallet")
	ann.reads(t, "to an older wallet")
	ann.must(t, "send", string(bob.DID), "from an older wallet", "--gatekeeper", node.URL)
	bob.reads(t, "from an older wallet")
	former.Key = bob.secret(t).Key
	document.Store(documentOf("did:cid:ann", signing, former, r.URL+"/didcomm"))
	ann.fails(t, 1, "does not contain your encryption key", "send", string(bob.DID), "x", "--gatekeeper", node.URL)

	node.Close()
	if l := bob.reads(t, "from Archon,from an older wallet", "--all", "--offline")[0]; l.From != "did:cid:ann" {
		t.Errorf("the sender is %q", l.From)
	}
}

func TestAWebSenderIsLookedUpOnlyOnRequest(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	from := newPenPal(t).at(t, r.URL).secret(t)
	const id = "did:web:example.com"
	from.KeyID = id + "#x"
	host := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, documentOf(id, json.RawMessage("{}"), from, r.URL))
	}))
	defer host.Close()
	var calls atomic.Int32
	proxy := httptest.NewServer(tunnelTo(host, &calls))
	defer proxy.Close()
	trusted := filepath.Join(t.TempDir(), "authority.pem")
	if err := os.WriteFile(trusted, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: host.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	bob := newPenPal(t, "SSL_CERT_FILE="+trusted, "HTTPS_PROXY="+proxy.URL, "NO_PROXY=", "no_proxy=").at(t, r.URL)
	bob.gets(t, r, didcrypt.Basic(id, bob.DID, "from the web", time.Now()), from)
	bob.gets(t, r, didcrypt.Basic(id, bob.DID, "a mere claim", time.Now()), didcrypt.Secret{})

	if l := bob.reads(t, "?,a mere claim")[0]; calls.Load() != 0 || !strings.Contains(l.Error, "read --look-up 1") {
		t.Errorf("after %d calls, the message is %+v", calls.Load(), l)
	}
	bob.reads(t, "from the web,a mere claim", "--look-up", "1", "2")
	if l := bob.reads(t, "from the web", "1")[0]; calls.Load() != 1 || l.From != id {
		t.Errorf("after %d calls, the message is %+v", calls.Load(), l)
	}
}

// tunnelTo is an HTTP proxy that leads to one server, whatever the client asks for.
func tunnelTo(server *httptest.Server, calls *atomic.Int32) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		calls.Add(1)
		far, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		defer far.Close()
		near, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		io.WriteString(near, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { io.Copy(near, far); near.Close() }()
		io.Copy(far, near)
	}
}
