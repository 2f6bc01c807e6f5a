//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"
)

// withNewKey adds a signing key to the document, and returns the owner as one that signs with it.
func (o payloadOwner) withNewKey(t *testing.T, r *relay, id string) payloadOwner {
	t.Helper()
	holder := newPayloadOwner()
	o.change(t, r, "AddVerificationMethod", extra{"verification_method": o.method(id, holder)})
	return payloadOwner{o.DID, holder.key}
}

// putCorp registers or changes the persona corp. The key of o is the first of the controllers.
func (o payloadOwner) putCorp(t *testing.T, r *relay, constraints extra, controllers ...string) {
	t.Helper()
	q := extra{
		"action": "register_named_persona", "persona": "corp", "operator_did": o.DID, "signer_key_id": controllers[0],
		"controller_keys": controllers, "controller_threshold": 1, "valid_until": time.Now().Add(10 * time.Minute).Format(time.RFC3339),
		"delivery_constraints": constraints,
	}
	q["nonce"] = fmt.Sprint(decoded[struct{ Nonce int }](t, r.postJSON(t, "/personas/corp/named/prepare", q)).Nonce)
	q["signature"] = o.sign([]byte(jsonText(q)))
	wantType(t, r.send(t, request{Method: http.MethodPut, Path: "/personas/corp/named", Body: jsonText(q)}), http.StatusAccepted)
}

func (o payloadOwner) callPolicy(t *testing.T, r *relay, method string, s scope, members extra) answer {
	t.Helper()
	return r.send(t, request{Method: method, Path: s.path, Body: jsonText(merged(o.relayProof(t, r), members))})
}

func (o payloadOwner) policyWith(s scope, revision int, rules ...extra) extra {
	return extra{"policy": extra{"scope": s.json, "revision": revision, "operator_did": o.DID, "ruleset": rules}}
}

// threeCaches registers three DIDs with their caches at r, and returns them as targets.
func threeCaches(t *testing.T, r *relay) (targets []extra) {
	for range 3 {
		targets = append(targets, extra{"service_did": withCacheAt(t, r).DID, "service_id": "#cache", "priority": 0, "weight": 1})
	}
	return targets
}

// replicaRule returns a rule that stores all mail at some of the targets.
func replicaRule(targets []extra, desired, required int) extra {
	placement := extra{"desired_replicas": desired, "required_replicas": required, "selection": "Priority"}
	return rule("", extra{"type": "DeliveryPlan/v1", "entry_step": "s", "steps": []extra{{"id": "s", "type": "Store", "targets": targets, "placement": placement}}})
}

func TestAPolicyAboveTheRegistrationOfItsPersonaIsRefused(t *testing.T) {
	forEachEngine(t, []string{withOpenPayload, publicURL}, func(t *testing.T, r *relay) {
		firm, caches, corp := withCacheAt(t, r), threeCaches(t, r), ofPersona("corp")
		firm.putCorp(t, r, extra{"max_replicas": 2, "requested_cache_seconds": 60}, "#root")
		put := func(revision int, rule, more extra) answer {
			return firm.callPolicy(t, r, http.MethodPut, corp, merged(firm.policyWith(corp, revision, rule), more))
		}
		overriding := func(c extra) extra { return merged(replicaRule(caches, 1, 1), extra{"constraint_overrides": c}) }
		wide := extra{"constraints": extra{"max_replicas": 4}}
		wantCode(t, put(1, replicaRule(caches, 3, 3), nil), 422, "invalid_delivery_plan")
		wantCode(t, put(1, replicaRule(caches, 3, 1), nil), 422, "invalid_delivery_plan")
		wantCode(t, put(1, replicaRule(caches, 3, 3), wide), 422, "invalid_delivery_plan")
		wantCode(t, put(1, overriding(extra{"max_replicas": 3}), nil), 422, "constraint_override_exceeds_scope")
		wantCode(t, put(1, overriding(extra{"requested_cache_seconds": 61}), nil), 422, "constraint_override_exceeds_scope")
		wantJSON(t, put(1, replicaRule(caches, 2, 2), wide), `{"revision":1}`)

		// A policy that is set outlasts a lower ceiling, which does not bind the DID itself.
		firm.putCorp(t, r, extra{"max_replicas": 1}, "#root")
		r.mustRelay(t, "accepted", firm.envelope(1, extra{"to": firm.DID + "@corp"}))
		wantCode(t, put(2, replicaRule(caches, 2, 2), nil), 422, "invalid_delivery_plan")
		firm.setRules(t, r, replicaRule(caches, 3, 3))
	})
}

func TestControllerKeysChangeOnlyThePolicyOfTheirPersona(t *testing.T) {
	forEachEngine(t, []string{withOpenPayload, publicURL}, func(t *testing.T, r *relay) {
		root, ann, corp := withCacheAt(t, r), withCacheAt(t, r), ofPersona("corp")
		listed, unlisted, other := root.withNewKey(t, r, "#listed"), root.withNewKey(t, r, "#unlisted"), root.withNewKey(t, r, "#other")
		root.change(t, r, "AddAuthentication", extra{"id": "#listed"})
		root.change(t, r, "AddAuthentication", extra{"id": "#other"})
		listed.putCorp(t, r, extra{}, "#listed", root.DID+"#unlisted")
		put := func(by payloadOwner, s scope, revision int) answer {
			return by.callPolicy(t, r, http.MethodPut, s, by.policyWith(s, revision, rule("", reject(revision))))
		}
		for i, by := range []payloadOwner{listed, unlisted, root} {
			wantJSON(t, put(by, corp, 2*i+1), fmt.Sprintf(`{"revision":%d}`, 2*i+1))
			wantCode(t, r.relayEnvelope(t, ann.envelope(1, extra{"to": ann.DID + "@corp"})), http.StatusForbidden, "policy_rejected")
			wantRefusal(t, other.callPolicy(t, r, http.MethodDelete, corp, extra{"revision": 2*i + 2}), http.StatusUnauthorized)
			wantType(t, by.callPolicy(t, r, http.MethodDelete, corp, extra{"revision": 2*i + 2}), http.StatusOK)
			r.mustRelay(t, "accepted", ann.envelope(1, extra{"to": ann.DID + "@corp"}))
		}
		stale := listed.relayProof(t, r)
		wantType(t, listed.callPolicy(t, r, http.MethodPut, corp, merged(stale, extra{"revision": 7})), http.StatusOK)
		for _, refused := range []answer{
			put(other, corp, 8),
			put(payloadOwner{ann.DID, listed.key}, corp, 1),
			put(listed, ofPersona("home"), 1),
			put(listed, ofDID(wallet{DID: root.DID}), 1),
			listed.callPolicy(t, r, http.MethodPut, corp, merged(stale, extra{"revision": 8})),
			r.postJSON(t, "/delivery-policies/report", listed.relayProof(t, r)),
			r.postJSON(t, "/api/v1/messages/fetch", listed.relayProof(t, r)),
		} {
			wantRefusal(t, refused, http.StatusUnauthorized)
		}

		root.change(t, r, "RemoveVerificationMethod", extra{"id": "#unlisted"})
		wantRefusal(t, put(unlisted, corp, 8), http.StatusUnauthorized)
		listed.putCorp(t, r, extra{}, "#listed", "#other")
		other.putCorp(t, r, extra{}, "#other")
		wantRefusal(t, put(listed, corp, 8), http.StatusUnauthorized)
		wantJSON(t, put(other, corp, 8), `{"revision":8}`)
		root.change(t, r, "deactivate_did", nil)
		wantRefusal(t, put(other, corp, 9), http.StatusUnauthorized)
	})
}

func TestThePublicPolicyOfARegisteredPersonaIsItsOperatorsOrNone(t *testing.T) {
	forEachEngine(t, []string{withOpenPayload, publicURL}, func(t *testing.T, r *relay) {
		first, next, early, late, stranger := withCacheAt(t, r), withCacheAt(t, r), withCacheAt(t, r), withCacheAt(t, r), newWallet(t)
		s, controller := ofPersona(dnsPersona), first.withNewKey(t, r, "#controller")
		get := func(query string) answer { return r.send(t, request{Method: http.MethodGet, Path: s.path + query}) }
		wantPolicyOf := func(id, query string) {
			t.Helper()
			if a := get(query); a.Status != http.StatusOK || !strings.Contains(string(a.Body), id) {
				t.Errorf("answer %d %s, want the policy of %s", a.Status, a.Body, id)
			}
		}
		wantType(t, early.putRules(t, r, s, rule("", reject(1))), http.StatusOK)
		mustRun(t, r.command("openpayload", "persona", "add", dnsPersona, first.DID))
		wantCode(t, get(""), http.StatusNotFound, "policy_not_found")
		r.setRules(t, stranger, s, 1, rule("", reject(2)))
		wantCode(t, get(""), http.StatusNotFound, "policy_not_found")
		wantRefusal(t, get("?did="+url.QueryEscape(stranger.DID)), http.StatusBadRequest)
		wantPolicyOf(early.DID, "?did="+url.QueryEscape(early.DID))

		wantType(t, controller.putRules(t, r, s, rule("", reject(3))), http.StatusOK)
		for _, method := range []string{http.MethodPut, http.MethodDelete} {
			wantCode(t, late.callPolicy(t, r, method, s, extra{"revision": 1, "constraints": extra{"max_replicas": 1}}), http.StatusForbidden, "not_persona_operator")
		}
		wantJSON(t, early.callPolicy(t, r, http.MethodDelete, s, extra{"revision": 2}), `{"revision":2}`)
		wantPolicyOf(first.DID, "")

		mustRun(t, r.command("openpayload", "persona", "add", dnsPersona, next.DID))
		wantCode(t, get(""), http.StatusNotFound, "policy_not_found")
		r.mustRelay(t, "accepted", late.envelope(1, extra{"to": late.DID + "@" + dnsPersona}))
		again := first.policyWith(s, 2, rule("", reject(4)))
		wantRefusal(t, controller.callPolicy(t, r, http.MethodPut, s, again), http.StatusUnauthorized)
		wantCode(t, first.callPolicy(t, r, http.MethodPut, s, again), http.StatusForbidden, "not_persona_operator")

		r.mustRelay(t, "accepted", first.envelope(2, extra{"to": first.DID + "@" + dnsPersona}))
		mustRun(t, r.command("openpayload", "persona", "add", dnsPersona, first.DID))
		r.mustRelay(t, "accepted", late.envelope(3, extra{"to": late.DID + "@" + dnsPersona}))
	})
}

func TestTheResolvedViewKeepsTheRequestedTimeOfCaching(t *testing.T) {
	forEachEngine(t, []string{withOpenPayload, publicURL}, func(t *testing.T, r *relay) {
		ann := withCacheAt(t, r)
		for revision, requested := range []int{2_000_000, 60} {
			set := extra{"revision": revision + 1, "constraints": extra{"requested_cache_seconds": requested}}
			wantType(t, ann.callPolicy(t, r, http.MethodPut, ofDID(wallet{DID: ann.DID}), set), http.StatusOK)
			got := string(r.send(t, request{Method: http.MethodGet, Path: "/delivery-resolution/" + ann.DID}).Body)
			for _, want := range []string{fmt.Sprintf(`"requested_cache_seconds":%d`, requested), fmt.Sprintf(`"effective_ttl_seconds":%d`, min(requested, 172800))} {
				if !strings.Contains(got, want) {
					t.Errorf("the view is %s, want %s", got, want)
				}
			}
		}
	})
}
