//go:build slow

package e2e

import (
	"net/http"
	"testing"
	"time"
)

func TestOpenPayloadCacheChecksEachPartOfAProof(t *testing.T) {
	t.Parallel()
	r := startRelay(t, withOpenPayload)
	cache := payloadService("Cache", r)
	in := func(d time.Duration) extra { return extra{"timestamp": time.Now().Add(d).UTC().Format(time.RFC3339)} }
	const elsewhere = "https://other.example"
	for _, tt := range []struct {
		name                    string
		service, method, listed extra // changes to the cache, to the key #root and to the document
		proof                   extra
		status                  int
	}{
		{name: "valid", status: 200},
		{name: "an endpoint as a string with a slash", service: extra{"serviceEndpoint": r.URL + "/"}, status: 200},
		{name: "no list of authentication", listed: extra{"authentication": nil}, status: 200},
		{name: "a clock that is a little ahead", proof: in(4 * time.Minute), status: 200},
		{name: "another service", service: extra{"id": "#other"}, status: 403},
		{name: "another type of service", service: extra{"type": "OpenPayloadRelayService"}, status: 403},
		{name: "an endpoint that the service lacks", service: extra{"serviceEndpoint": elsewhere}, status: 403},
		{name: "a proof for another cache", service: extra{"serviceEndpoint": []string{r.URL, elsewhere}}, proof: extra{"cache_endpoint": elsewhere}, status: 403},
		{name: "a key without authorization", service: extra{"authorization": nil}, status: 403},
		{name: "a key without authentication", listed: extra{"authentication": []string{"#second"}}, status: 403},
		{name: "another type of key", method: extra{"type": "JsonWebKey2020"}, status: 403},
		{name: "the literal root", service: extra{"authorization": []string{"root"}}, listed: extra{"authentication": nil}, proof: extra{"key_id": "root"}, status: 403},
		{name: "another key", method: extra{"publicKeyMultibase": newPayloadOwner().publicKey()}, status: 401},
		{name: "too old", proof: in(-6 * time.Minute), status: 401},
		{name: "too new", proof: in(10 * time.Minute), status: 401},
		{name: "a control character", proof: extra{"device_id": "a\tb"}, status: 400},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ann := withCacheAt(t, r)
			document := merged(ann.document(merged(cache, tt.service)), tt.listed)
			document["verificationMethod"] = []extra{merged(ann.method("#root", ann), tt.method), ann.method("#second", ann)}
			ann.change(t, r, "replace_document", extra{"document": document})
			wantType(t, r.send(t, payloadShelf{ann, r, "cache", tt.proof}.summary()), tt.status)
		})
	}

	ann, bob := withCacheAt(t, r), withCacheAt(t, r)
	wantCode(t, r.send(t, ann.cache(r).request("/summary/"+bob.DID, "summary", "*")), 400, "invalid_request")
	wantCode(t, r.send(t, ann.cache(r).request("/message/"+ann.DID+"/1", "pull_message", "2")), 401, "invalid_proof")
	r.mustRelay(t, "accepted", bob.envelope(1, nil))
	id := bob.cache(r).ids(t)[0]
	wantJSON(t, r.send(t, ann.cache(r).request("/message/"+ann.DID+"/"+id, "pull_message", id)), `{"state":"absent"}`)
	wantJSON(t, r.send(t, ann.cache(r).request("/ack", "ack", id)), `{"acked":0,"message_ids":[]}`)

	phone := payloadShelf{ann, r, "cache", extra{"device_id": "büro/phone"}}
	for i, action := range []string{"add_device", "tombstone_device", "add_device"} {
		ann.change(t, r, action, phone.changed)
		call := phone.request("/summary/"+ann.DID+"/b%C3%BCro%2Fphone", "summary", "*")
		call.Header["X-device-id"] = "b\xfcro/phone" // as Python writes it
		wantType(t, r.send(t, call), []int{200, 403, 200}[i])
	}
	ann.change(t, r, "deactivate_did", nil)
	wantCode(t, r.send(t, ann.cache(r).summary()), 404, "did_not_found")
}

func TestOpenPayloadProofIsValidOnce(t *testing.T) {
	t.Parallel()
	r := startRelay(t, withOpenPayload)
	call := withCacheAt(t, r).cache(r).summary()
	made := time.Now().Unix()
	wantType(t, r.send(t, call), http.StatusOK)
	wantCode(t, r.send(t, call), http.StatusUnauthorized, "replayed_proof")
	r.kill(t)
	eventually(t, time.Minute, func() (bool, string) { return time.Now().Unix() > made, "the second of the proof is not over" })
	r.start(t)
	wantCode(t, r.send(t, call), http.StatusUnauthorized, "stale_proof")

	shared := startSharing(t, 2, withOpenPayload)
	cache := withCacheAt(t, shared[0]).cache(shared[0])
	call = cache.summary()
	wantType(t, shared[1].send(t, call), http.StatusOK)
	wantCode(t, shared[0].send(t, call), http.StatusUnauthorized, "replayed_proof")
	cache.changed = extra{"timestamp": time.Now().Add(-301 * time.Second).Format(time.RFC3339)}
	wantCode(t, shared[0].send(t, cache.summary()), http.StatusUnauthorized, "stale_proof")
}
