//go:build slow

package e2e

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// TestResolversFindTheDIDOfARelay runs the resolvers of names.mjs for a relay with a public URL, for an
// onion service, and for a relay that is named by an IP address.
func TestResolversFindTheDIDOfARelay(t *testing.T) {
	t.Parallel()
	installClients(t)
	ca := newCertificateAuthority(t)
	cert := ca.issue(t, "localhost")
	web := newRelay(t, "HOLDMAIL_TLS_CERT="+cert.Chain, "HOLDMAIL_TLS_KEY="+cert.Key)
	web.overTLS(ca.pool(), "localhost")
	web.Env = append(web.Env, "HOLDMAIL_PUBLIC_URL="+strings.Replace(web.URL, "127.0.0.1", "localhost", 1))
	web.start(t)

	var documents []json.RawMessage
	for _, r := range []*relay{
		web,
		startRelay(t, "HOLDMAIL_ONION_NAME=2gzyxa5ihm7nsggfxnu52rck2vv4rvmdlkiu3zzui5du4xyclen53wid.onion", "HOLDMAIL_HIDE_IP=off"),
		startRelay(t, "HOLDMAIL_PUBLIC_URL=https://192.0.2.1:4236"),
	} {
		a := r.send(t, request{Method: http.MethodGet, Path: "/didcomm/did.json"})
		if a.Status != http.StatusOK {
			t.Fatalf("did.json: %d %s", a.Status, a.Body)
		}
		documents = append(documents, a.Body)
	}
	list, err := json.Marshal(documents)
	if err != nil {
		t.Fatal(err)
	}
	node := exec.CommandContext(t.Context(), program(t, "node"), "names.mjs")
	node.Env = append(os.Environ(), "DOCUMENTS="+string(list), "NODE_EXTRA_CA_CERTS="+ca.File)
	out, err := node.CombinedOutput()
	if err != nil {
		t.Fatalf("names.mjs: %v\n%s", err, out)
	}
	t.Logf("%s", out)
}
