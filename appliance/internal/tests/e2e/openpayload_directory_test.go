package e2e

import (
	"crypto/x509"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestOpenPayloadSignaturesBindEveryMember(t *testing.T) {
	t.Parallel()
	r, ann, thief := startRelay(t, withOpenPayload), newPayloadOwner(), newPayloadOwner()
	later := fmt.Sprint(time.Now().Add(30 * time.Minute).UnixMilli())
	registration := ann.signPrepared(t, ann.prepareRegistration(t, r))
	for _, forged := range []extra{
		{"alias": "ann"}, {"root_pubkey": thief.publicKey()}, {"timestamp": "v2:0:" + later},
		{"did_document": merged(ann.document(), extra{"note": 1})},
	} {
		wantCode(t, r.postJSON(t, "/register-did", merged(registration, forged)), 403, "invalid_signature")
	}
	wantCode(t, r.postJSON(t, "/register-did", merged(registration, extra{"timestamp": "2026-11-30T19:41:48Z"})), 400, "v2_proof_required")
	wantType(t, r.postJSON(t, "/register-did", registration), http.StatusAccepted)
	wantCode(t, r.postJSON(t, "/register-did", registration), 409, "did_exists")

	change := ann.signPrepared(t, ann.prepare(t, r, "add_alias", extra{"alias": " Ann "}))
	for _, forged := range []extra{
		{"alias": "other"}, {"action": "delete_did"}, {"nonce": "1"}, {"valid_until": later}, {"signer_key_id": "#root"}, {"device_id": "d"},
		thief.signPrepared(t, ann.prepare(t, r, "add_alias", extra{"alias": "ann"})),
	} {
		wantCode(t, ann.submit(t, r, merged(change, forged)), 403, "invalid_signature")
	}
	wantCode(t, ann.submit(t, r, merged(change, extra{"unknown": 1})), 400, "invalid_request")
	wantCode(t, ann.submit(t, r, merged(change, extra{"valid_until": "1"})), 400, "request_expired")
	wantType(t, ann.submit(t, r, change), http.StatusAccepted)
	wantCode(t, ann.submit(t, r, change), 409, "nonce_mismatch")

	ann.change(t, r, "delete_did", nil)
	wantCode(t, r.postJSON(t, "/register-did", registration), 409, "did_exists")
	wantCode(t, payloadOwner{ann.DID, thief.key}.prepareRegistration(t, r), 409, "did_exists")
	wantType(t, ann.register(t, r), http.StatusAccepted)
	wantCode(t, ann.submit(t, r, change), 409, "nonce_mismatch")
}

// The tools wait until the record shows a change. The captures do not have these reads.
func TestOpenPayloadRecordShowsEachChangeAtOnce(t *testing.T) {
	t.Parallel()
	r := startRelay(t, withOpenPayload)
	ann, other := withCacheAt(t, r), newPayloadOwner()
	key := func(id, note string) extra { return merged(ann.method(id, other), extra{"note": note}) }
	service := func(note string) extra { return merged(payloadService("Relay", r), extra{"note": note}) }
	for _, tt := range []struct {
		action     string
		members    extra
		has, lacks string
	}{
		{"add_alias", extra{"alias": "A.1"}, `["a.1"]`, ""},
		{"update_alias", extra{"old_alias": "a.1", "new_alias": "a.2"}, `["a.2"]`, ""},
		{"remove_alias", extra{"alias": "a.2"}, `"aliases":[]`, ""},
		{"add_device", extra{"device_id": "d.1"}, `"d.1","tombstoned":false`, ""},
		{"update_device", extra{"device_id": "d.1", "new_device_id": "d.2"}, "d.2", "d.1"},
		{"tombstone_device", extra{"device_id": "d.2"}, `"tombstoned":true`, ""},
		{"remove_device", extra{"device_id": "d.2"}, `"devices":[]`, ""},
		{"AddVerificationMethod", extra{"verification_method": key("#k", "m.1")}, "m.1", ""},
		{"UpdateVerificationMethod", extra{"verification_method": key(ann.DID+"#k", "m.2")}, "m.2", "m.1"},
		{"AddAuthentication", extra{"id": "#k"}, `["#root","#k"]`, ""},
		{"RemoveAuthentication", extra{"id": ann.DID + "#k"}, `"authentication":["#root"]`, ""},
		{"RemoveVerificationMethod", extra{"id": "#k"}, "#root", "#k"},
		{"AddKeyAgreement", extra{"key_agreement": key("#y", "x.1")}, "x.1", ""},
		{"UpdateKeyAgreement", extra{"key_agreement": key("#y", "x.2")}, "x.2", "x.1"},
		{"RemoveKeyAgreement", extra{"id": "#y"}, "#x", "#y"},
		{"AddService", extra{"service": service("s.1")}, "s.1", ""},
		{"UpdateService", extra{"service": service("s.2")}, "s.2", "s.1"},
		{"RemoveService", extra{"id": "#relay"}, "#cache", "#relay"},
		{"replace_document", extra{"document": ann.document(service("s.3"))}, "s.3", "#cache"},
		{"UpdateRootPubkey", extra{"new_root_pubkey": other.publicKey()}, other.publicKey(), ""},
		{"deactivate_did", extra{"signer_key_id": "#root"}, `"deactivated":true`, ""},
	} {
		ann.change(t, r, tt.action, tt.members)
		record := string(r.send(t, request{Method: http.MethodGet, Path: "/resolve/" + ann.DID}).Body)
		if !strings.Contains(record, tt.has) || tt.lacks != "" && strings.Contains(record, tt.lacks) {
			t.Errorf("after %s the record is %s; want %s, and not %q", tt.action, record, tt.has, tt.lacks)
		}
	}
	wantCode(t, ann.prepare(t, r, "delete_did", nil), 409, "did_deactivated")
	wantCode(t, r.relayEnvelope(t, ann.envelope(1, nil)), 404, "recipient_not_found")

	bob := withCacheAt(t, r)
	wantCode(t, bob.prepare(t, r, "RemoveVerificationMethod", extra{"id": "#root"}), 400, "invalid_document")
	wantCode(t, bob.prepare(t, r, "AddService", extra{"service": payloadService("Cache", r)}), 409, "entry_exists")
	wantCode(t, bob.prepare(t, r, "AddService", extra{"service": service(strings.Repeat("x", 16<<10))}), 400, "invalid_document")
	wantCode(t, bob.prepare(t, r, "replace_document", extra{"document": ann.document()}), 400, "invalid_document")
	r.mustRelay(t, "accepted", bob.envelope(1, nil))
	bob.change(t, r, "delete_did", nil)
	wantJSON(t, r.send(t, request{Method: http.MethodGet, Path: "/registration-status/" + bob.DID}), jsonText(extra{"did": bob.DID, "registration_status": "missing", "version": 0}))
	r.awaitPayloadBytes(t, 0, 0)
}

// registerPersona signs what the documentation says, without asking the relay for it.
func (o payloadOwner) registerPersona(t *testing.T, r *relay, name string) answer {
	t.Helper()
	q := extra{
		"action": "register_named_persona", "persona": name, "operator_did": o.DID, "signer_key_id": "#root", "nonce": "0",
		"controller_keys": []string{"#root"}, "controller_threshold": 1, "valid_until": time.Now().Add(10 * time.Minute).Format(time.RFC3339),
		"delivery_constraints": extra{"max_unchunked_message_bytes": 100},
	}
	q["signature"] = o.sign([]byte(jsonText(q)))
	return r.send(t, request{Method: http.MethodPut, Path: "/personas/" + name + "/named", Body: jsonText(q)})
}

func TestOpenPayloadNamesHaveOneOwnerUntilTheOperatorRemovesIt(t *testing.T) {
	t.Parallel()
	r := startRelay(t, withOpenPayload, "HOLDMAIL_OPENPAYLOAD_MAX_DIDS=3")
	ann, bob := withCacheAt(t, r), withCacheAt(t, r)
	ann.change(t, r, "add_alias", extra{"alias": "team"})
	wantType(t, ann.registerPersona(t, r, "work"), http.StatusAccepted)
	wantCode(t, bob.prepare(t, r, "add_alias", extra{"alias": "Team"}), 409, "alias_taken")
	wantCode(t, bob.registerPersona(t, r, "work"), 409, "persona_taken")
	wantCode(t, newPayloadOwner().register(t, r), 507, "directory_full")

	e := ann.envelope(100, extra{"to": "Team@Work"})
	r.mustRelay(t, "accepted", e)
	wantCode(t, r.relayEnvelope(t, ann.envelope(101, extra{"to": "team@work"})), 413, "payload_too_large")
	ann.cache(r).want(t, e)
	if out := mustRun(t, r.command("openpayload", "list")); !strings.Contains(out, ann.DID+" active team\n") {
		t.Errorf("holdmail openpayload list prints %q", out)
	}
	mustRun(t, r.command("openpayload", "remove", ann.DID))
	r.awaitPayloadBytes(t, 0, 0)
	bob.change(t, r, "add_alias", extra{"alias": "team"})
	wantType(t, withCacheAt(t, r).registerPersona(t, r, "work"), http.StatusAccepted)
}

func TestOpenPayloadOnAClosedRelay(t *testing.T) {
	t.Parallel()
	r := startRelay(t, withOpenPayload, "HOLDMAIL_PUBLIC_URL=https://relay.example")
	ann, stranger := withCacheAt(t, r), withCacheAt(t, r)
	r.stop(t)
	r.Env = append(r.Env, "HOLDMAIL_MAILBOXES="+ann.DID)
	r.start(t)
	r.mustRelay(t, "accepted", ann.envelope(1, nil))
	wantCode(t, r.relayEnvelope(t, stranger.envelope(1, nil)), 404, "recipient_not_found")
	wantCode(t, newPayloadOwner().prepareRegistration(t, r), 403, "not_authorized")

	key, identity := filepath.Join(t.TempDir(), "root.pem"), filepath.Join(t.TempDir(), "identity.json")
	der, _ := x509.MarshalPKCS8PrivateKey(ann.key)
	writePEM(t, key, "PRIVATE KEY", der)
	mustRun(t, r.command("identity", "import", ann.DID, "--key", key, "--file", identity))
	mustRun(t, r.command("policy", "refuse", "--tag", "ads", "--identity", identity, "--relay", r.URL, "--audience", "https://relay.example/didcomm"))
	wantCode(t, r.relayEnvelope(t, ann.envelope(1, extra{"tag": "ads"})), 403, "policy_rejected")
	if got := decoded[extra](t, r.send(t, request{Method: http.MethodGet, Path: "/delivery-resolution/" + ann.DID + "?tag=ads"})); got["policy"] != nil {
		t.Errorf("a closed relay shows the rule %v", got["policy"])
	}
}
