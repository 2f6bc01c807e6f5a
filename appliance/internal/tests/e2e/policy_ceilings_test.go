//go:build slow

package e2e

import (
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// policyUser runs holdmail policy with an identity of its own.
type policyUser struct {
	homeComputer
	relay *relay
}

// asPolicyUser imports the key of o.
func (o payloadOwner) asPolicyUser(t *testing.T, r *relay) *policyUser {
	t.Helper()
	u := &policyUser{homeComputer{Dir: t.TempDir()}, r}
	der, err := x509.MarshalPKCS8PrivateKey(o.key)
	if err != nil {
		t.Fatal(err)
	}
	u.run(t, "identity", "import", o.DID, "--key", u.save(t, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))))
	return u
}

// save returns the path of a new file.
func (u *policyUser) save(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// wantPrinted fails the test unless holdmail policy prints all the parts with these arguments.
func (u *policyUser) wantPrinted(t *testing.T, args []string, parts ...string) {
	t.Helper()
	out := u.run(t, slices.Concat([]string{"policy"}, args, []string{"--relay", u.relay.URL})...)
	for _, part := range parts {
		if !strings.Contains(out, part) {
			t.Errorf("holdmail policy %s prints\n%s\nwant %q", args, out, part)
		}
	}
}

func TestTheCommandsPrintWhatTheRelayLowers(t *testing.T) {
	t.Parallel()
	u := &policyUser{Dir: t.TempDir()}
	u.run(t, "identity", "new")
	ann := wallet{DID: strings.TrimSpace(u.run(t, "identity", "show"))}
	file := u.save(t, jsonText(extra{
		"constraints": extra{"requested_cache_seconds": 90000, "max_unchunked_message_bytes": 9000},
		"policy":      extra{"scope": ofDID(ann).json, "operator_did": ann.DID, "ruleset": []extra{rule("", storeAndArchive())}},
	}))
	for seconds, env := range map[string][]string{"3600": nil, "7200": {"HOLDMAIL_MAILBOXES=" + ann.DID, "HOLDMAIL_OWNER_TTL=2h"}} {
		u.relay = startRelay(t, append(env, publicURL, "ARCHON_DIDCOMM_MESSAGE_TTL_MS=1h", "ARCHON_DIDCOMM_UPLOAD_LIMIT=5000")...)
		for _, args := range [][]string{{"explain", "--file", file}, {"set", file}, {"explain"}, {"show"}, {"none", "--persona", "work"}} {
			u.wantPrinted(t, args, "\nLimits:\n  requested_cache_seconds: "+seconds+", set by the relay, instead of 90000\n"+
				"  max_unchunked_message_bytes: 5000, set by the relay, instead of 9000\n")
		}
	}
}

func TestTheCommandsPrintWhatARegisteredPersonaLowers(t *testing.T) {
	t.Parallel()
	r, corp := startRelay(t, withOpenPayload, publicURL), ofPersona("corp")
	firm, ann, caches := withCacheAt(t, r), withCacheAt(t, r), threeCaches(t, r)
	holder := firm.withNewKey(t, r, "#controller")
	holder.putCorp(t, r, extra{"max_replicas": 3, "max_http_envelope_bytes": 5000}, "#controller")
	controller, recipient := holder.asPolicyUser(t, r), ann.asPolicyUser(t, r)
	controller.wantPrinted(t, []string{"show", "--persona", "corp"}, "as for the DID", "max_replicas: 3, set by the persona's operator\n")

	constraints := extra{"constraints": extra{"requested_cache_seconds": 604800, "max_http_envelope_bytes": 9000}}
	file := controller.save(t, jsonText(merged(firm.policyWith(corp, 1, replicaRule(caches, 3, 3)), constraints)))
	controller.wantPrinted(t, []string{"set", file},
		"requested_cache_seconds: 172800, set by the relay, instead of 604800\n", "max_http_envelope_bytes: 5000, set by the persona's operator, instead of 9000\n")

	wantType(t, ann.callPolicy(t, r, http.MethodPut, ofDID(wallet{DID: ann.DID}), extra{"revision": 1, "constraints": extra{"max_replicas": 2}}), http.StatusOK)
	recipient.wantPrinted(t, []string{"explain", "--persona", "corp"}, "of the persona applies", "max_replicas: 2, set by the recipient, instead of 3\n")
	recipient.wantPrinted(t, []string{"show", "--persona", "corp"}, "The operator of this persona is "+firm.DID)

	holder.putCorp(t, r, extra{"max_replicas": 1}, "#controller")
	const lowered = ": 1, set by the persona's operator, instead of 3\n"
	controller.wantPrinted(t, []string{"show", "--persona", "corp"}, `max_replicas in the rule "rule-"`+lowered)
	controller.wantPrinted(t, []string{"explain", "--to", ann.DID + "@corp"}, "max_replicas"+lowered)
	controller.wantPrinted(t, []string{"explain", "--file", file}, "max_replicas"+lowered)
	out, err := controller.holdmail(binary, "policy", "set", file, "--relay", r.URL).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "the registration of the persona") {
		t.Errorf("setting the policy again prints %q, %v; want a refusal that names the registration", out, err)
	}
}

func TestTheCommandsServeARegisteredPersonaAtAClosedRelay(t *testing.T) {
	t.Parallel()
	firm, ann := newPayloadOwner(), newPayloadOwner()
	r := startRelay(t, withOpenPayload, publicURL, "HOLDMAIL_MAILBOXES="+firm.DID+","+ann.DID)
	for _, o := range []payloadOwner{firm, ann} {
		wantType(t, o.register(t, r, payloadService("Cache", r)), http.StatusAccepted)
	}
	holder := firm.withNewKey(t, r, "#controller")
	holder.putCorp(t, r, extra{}, "#controller")
	controller := holder.asPolicyUser(t, r)
	controller.wantPrinted(t, []string{"set", controller.save(t, `{"constraints":{"max_replicas":1}}`), "--persona", "corp"}, "max_replicas: 1, set by the persona\n")
	controller.wantPrinted(t, []string{"refuse", "--tag", "ads", "--persona", "corp"}, "refuse-1")
	controller.wantPrinted(t, []string{"explain", "--tag", "ads", "--persona", "corp"}, "of the persona applies", "only to its root key")
	ann.asPolicyUser(t, r).wantPrinted(t, []string{"explain", "--persona", "corp"}, "max_replicas: 1, set by the persona's operator\n", "only to its operator")
	for _, s := range []scope{ofPersona("corp"), ofDID(wallet{DID: firm.DID})} {
		wantRefusal(t, r.send(t, request{Method: http.MethodGet, Path: s.path + "/ceilings?did=" + firm.DID}), http.StatusBadRequest)
	}
}
