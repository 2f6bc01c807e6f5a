//go:build slow

package e2e

import (
	"bytes"
	"encoding/hex"
	"net/http"
	"strings"
	"testing"
	"time"
)

const (
	dnsPersona     = "example.com"
	dnsPersonaPath = "/personas/" + dnsPersona
)

// dnsClaim is a challenge for dnsPersona. It makes the calls that the public tool makes.
type dnsClaim struct {
	ID     string `json:"challenge_id"`
	Nonce  string `json:"operator_nonce"`
	Record string `json:"record_name"`
	Value  string `json:"record_value"`
	owner  payloadOwner
	body   extra
}

func (o payloadOwner) claimDomain(t *testing.T, r *relay, action string) dnsClaim {
	t.Helper()
	body := extra{"operator_did": o.DID, "action": action}
	c := decoded[dnsClaim](t, r.postJSON(t, dnsPersonaPath+"/dns-challenges", body))
	c.owner, c.body = o, merged(body, extra{
		"persona": dnsPersona, "signer_key_id": o.DID + "#root", "challenge_id": c.ID, "nonce": c.Nonce, "verification_days": 365,
		"valid_until": time.Now().Add(30 * time.Minute).UTC().Format(time.RFC3339Nano),
	})
	if action == "register_persona" {
		c.body = merged(c.body, extra{"controller_keys": []string{o.DID + "#root"}, "controller_threshold": 1})
	}
	return c
}

func (c dnsClaim) verify(t *testing.T, r *relay) answer {
	t.Helper()
	return r.postJSON(t, dnsPersonaPath+"/dns-challenges/"+c.ID+"/verify", c.body)
}

// submit verifies the claim and submits it. It returns what the relay must show afterwards.
func (c dnsClaim) submit(t *testing.T, r *relay) personaState {
	t.Helper()
	v := decoded[struct {
		Payload  string `json:"canonical_payload"`
		Evidence string `json:"dnssec_proof"`
		Expires  int64  `json:"verification_expires_at"`
	}](t, c.verify(t, r))
	body := merged(c.body, extra{"dnssec_proof": v.Evidence, "verification_expires_at": v.Expires})
	payload, _ := hex.DecodeString(v.Payload[2:])
	if string(payload) != jsonText(body) {
		t.Errorf("the bytes to sign are %s, want %s", payload, jsonText(body))
	}
	body = merged(body, extra{"canonical_payload": v.Payload, "signature": c.owner.sign(payload)})
	wantType(t, r.send(t, request{Method: http.MethodPut, Path: dnsPersonaPath, Body: jsonText(body)}), http.StatusAccepted)
	return personaState{Operator: c.owner.DID, Active: true, DNS: true, Expires: v.Expires, VerifiedBy: "txt_record"}
}

type personaState struct {
	Operator   string `json:"operator_did"`
	Active     bool   `json:"active"`
	DNS        bool   `json:"dns_required"`
	Expires    int64  `json:"verification_expires_at"`
	VerifiedBy string `json:"verified_by"`
}

func (r *relay) dnsPersona(t *testing.T) personaState {
	t.Helper()
	return decoded[struct{ Persona personaState }](t, r.send(t, request{Method: http.MethodGet, Path: dnsPersonaPath})).Persona
}

func (r *relay) wantDNSPersona(t *testing.T, want personaState) {
	t.Helper()
	if got := r.dnsPersona(t); got != want {
		t.Errorf("the persona is %+v, want %+v", got, want)
	}
}

// checkDNSPersonas gets all challenges from one relay, and uses them at another one with the same store.
func checkDNSPersonas(t *testing.T, dns *nameServer, first, second *relay) {
	ann, bob := withCacheAt(t, first), withCacheAt(t, first)
	c := ann.claimDomain(t, first, "register_persona")
	missing := c.verify(t, second)
	wantCode(t, missing, 422, "dns_verification_failed")
	dns.publish("_openpayload-persona."+dnsPersona, "a private record")
	if other := c.verify(t, second); !bytes.Equal(other.Body, missing.Body) {
		t.Errorf("the answer with another record is %s, want %s as without one", other.Body, missing.Body)
	}
	wantCode(t, first.relayEnvelope(t, bob.envelope(1, extra{"to": bob.DID + "@" + dnsPersona})), 422, "persona_not_active")

	dns.publish(c.Record, c.Value[:10], c.Value[10:])
	first.wantDNSPersona(t, c.submit(t, second))
	first.mustRelay(t, "accepted", bob.envelope(1, extra{"to": bob.DID + "@" + dnsPersona}))
	wantCode(t, c.verify(t, second), 409, "nonce_mismatch")

	for _, next := range []dnsClaim{ann.claimDomain(t, first, "renew_persona"), bob.claimDomain(t, first, "register_persona")} {
		wantCode(t, next.verify(t, second), 422, "dns_verification_failed")
		dns.publish(next.Record, next.Value)
		first.wantDNSPersona(t, next.submit(t, second))
	}
}

func TestDNSPersonaIsProvedRenewedAndTakenOver(t *testing.T) {
	t.Parallel()
	dns := startTXTServer(t)
	r := startRelay(t, withOpenPayload, dns.setting())
	checkDNSPersonas(t, dns, r, r)
}

func TestDNSPersonaIsEnteredByTheOperator(t *testing.T) {
	t.Parallel()
	r := startRelay(t, withOpenPayload, startTXTServer(t).setting())
	ann := withCacheAt(t, r)
	if out, err := r.command("openpayload", "persona", "add", "work", ann.DID).CombinedOutput(); err == nil || !bytes.Contains(out, []byte("with a dot")) {
		t.Errorf("adding a name without a dot prints %q, %v; want a refusal", out, err)
	}
	mustRun(t, r.command("openpayload", "persona", "add", dnsPersona, ann.DID, "--days", "7"))
	r.kill(t)
	r.start(t)
	got := r.dnsPersona(t)
	expiry := time.UnixMilli(got.Expires).UTC()
	if days := time.Until(expiry).Round(24*time.Hour) / (24 * time.Hour); days != 7 || got != (personaState{ann.DID, true, true, got.Expires, "relay_operator"}) {
		t.Errorf("the persona is %+v for %d days, want that of %s, entered for 7", got, days, ann.DID)
	}
	r.mustRelay(t, "accepted", ann.envelope(1, extra{"to": ann.DID + "@" + dnsPersona}))
	want := strings.Join([]string{dnsPersona, "active", ann.DID, expiry.Format(time.RFC3339), "entered\n"}, " ")
	if out := mustRun(t, r.command("openpayload", "persona", "list")); out != want {
		t.Errorf("the list is %q, want %q", out, want)
	}
	mustRun(t, r.command("openpayload", "persona", "remove", dnsPersona))
	wantCode(t, r.send(t, request{Method: http.MethodGet, Path: dnsPersonaPath}), 404, "persona_not_found")
}
