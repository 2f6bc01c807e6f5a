package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"testing"
)

// publicURL gives a relay a name. Without one, nobody can make the proof that sets a delivery policy.
const publicURL = "HOLDMAIL_PUBLIC_URL=https://relay.invalid"

// here is the DID by which a delivery policy names the relay that has the policy.
const here = "did:web:localhost"

// scope is what a delivery policy applies to.
type scope struct {
	path string
	json extra
}

func ofDID(w wallet) scope {
	return scope{"/delivery-policies/dids/" + url.PathEscape(w.DID), extra{"type": "DID", "did": w.DID}}
}

func ofPersona(name string) scope {
	return scope{"/delivery-policies/personas/" + name, extra{"type": "PERSONA", "persona": name}}
}

// rule is a rule of a delivery policy for mail with a tag, or for all mail if the tag is "".
func rule(tag string, action extra) extra {
	r := extra{"id": "rule-" + tag, "priority": len(tag), "action": action}
	if tag != "" {
		r["conditions"] = []extra{{"type": "TagEquals", "tag": tag}}
	}
	return r
}

// reject is the action that refuses a message.
func reject(reason int) extra { return extra{"type": "Reject/v1", "reason_code": reason} }

// storeAndArchive is the action that keeps a message here, and a copy in the archive.
func storeAndArchive() extra {
	target := func(id string) []extra {
		return []extra{{"service_did": here, "service_id": here + id, "priority": 1, "weight": 1}}
	}
	return extra{
		"type": "DeliveryPlan/v1", "entry_step": "store",
		"steps": []extra{
			{"id": "store", "type": "Store", "targets": target("#cache"), "placement": extra{"desired_replicas": 1, "required_replicas": 1, "selection": "Priority"}},
			{"id": "archive", "type": "Archive", "targets": target("#archive")},
		},
		"transitions": []extra{{"from": "store", "to": "archive", "trigger": "Always", "mode": "Next"}},
	}
}

// boundProof returns the members of a fresh proof that is valid at this relay only.
func (r *relay) boundProof(t testing.TB, w wallet) extra {
	t.Helper()
	challenge, audience := r.boundChallenge(t, w)
	if audience == "" { // the relay has no name
		return extra{"did": w.DID, "challenge": challenge, "signature": w.sign(challenge)}
	}
	return extra{"did": w.DID, "challenge": challenge, "audience": audience, "signature": w.sign("holdmail pickup\n" + audience + "\n" + challenge)}
}

// readPolicy makes a GET for a delivery policy, with a fresh proof.
func (r *relay) readPolicy(t testing.TB, w wallet, path string) answer {
	t.Helper()
	query := url.Values{}
	for name, value := range r.boundProof(t, w) {
		query.Set(name, value.(string))
	}
	return r.send(t, request{Method: http.MethodGet, Path: path + "?" + query.Encode()})
}

// changePolicy makes a PUT or a DELETE for a delivery policy, with a fresh proof and more members.
func (r *relay) changePolicy(t testing.TB, method string, w wallet, s scope, members extra) answer {
	t.Helper()
	all := r.boundProof(t, w)
	maps.Copy(all, members)
	body, err := json.Marshal(all)
	if err != nil {
		t.Fatal(err)
	}
	return r.send(t, request{method, s.path, header("Content-Type", "application/json"), string(body)})
}

// setRules sets a delivery policy with these rules, or fails the test.
func (r *relay) setRules(t testing.TB, w wallet, s scope, revision int, rules ...extra) {
	t.Helper()
	policy := extra{"scope": s.json, "revision": revision, "operator_did": w.DID, "ruleset": rules}
	wantJSON(t, r.changePolicy(t, http.MethodPut, w, s, extra{"policy": policy}), fmt.Sprintf(`{"revision":%d}`, revision))
}

// depositWith deposits an envelope in the second form of the body, with more members, at the endpoint path.
func (r *relay) depositWith(t testing.TB, path string, packed []byte, members extra) answer {
	t.Helper()
	all := extra{"message": string(packed)}
	maps.Copy(all, members)
	body, err := json.Marshal(all)
	if err != nil {
		t.Fatal(err)
	}
	return r.post(t, path+"/api/v1/messages", "application/json", string(body))
}

// wantCode fails the test unless a has this status and this code.
func wantCode(t testing.TB, a answer, status int, code string) {
	t.Helper()
	wantType(t, a, status)
	var said struct{ Error, Code string }
	if err := json.Unmarshal(a.Body, &said); err != nil || said.Code != code || said.Error == "" {
		t.Errorf("answer %d %s, want the code %s", a.Status, a.Body, code)
	}
}
