package e2e

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
	"uuid"

	"github.com/mr-tron/base58"
)

const withOpenPayload = "HOLDMAIL_OPENPAYLOAD=on"

// payloadOwner is the owner of an OpenPayload DID. It makes the calls that the public tools make.
type payloadOwner struct {
	DID string
	key ed25519.PrivateKey
}

func newPayloadOwner() payloadOwner {
	public, key, _ := ed25519.GenerateKey(rand.Reader)
	return payloadOwner{"did:openpayload:" + base58.Encode(public[:16]), key}
}

// withCacheAt returns a new owner that is registered at r, and has its cache there.
func withCacheAt(t testing.TB, r *relay) payloadOwner {
	t.Helper()
	o := newPayloadOwner()
	wantType(t, o.register(t, r, payloadService("Cache", r)), http.StatusAccepted)
	return o
}

// publicURL returns the URL by which documents name the relay.
func (r *relay) publicURL() string {
	for _, setting := range slices.Backward(r.Env) {
		if url, ok := strings.CutPrefix(setting, "HOLDMAIL_PUBLIC_URL="); ok {
			return url
		}
	}
	return r.URL
}

// payloadService returns a service of a kind (Relay, Cache or Archive) at some relays.
func payloadService(kind string, at ...*relay) extra {
	var urls []string
	for _, r := range at {
		urls = append(urls, r.publicURL())
	}
	return extra{"id": "#" + strings.ToLower(kind), "type": "OpenPayload" + kind + "Service", "serviceEndpoint": urls, "authorization": []string{"#root"}}
}

func jsonText(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(text)
}

// decoded returns the JSON of an answer with status 200.
func decoded[T any](t testing.TB, a answer) (v T) {
	t.Helper()
	if err := json.Unmarshal(a.Body, &v); err != nil || a.Status != http.StatusOK {
		t.Fatalf("answer %d %.300s, %v; want 200", a.Status, a.Body, err)
	}
	return v
}

func (r *relay) postJSON(t testing.TB, path string, body extra) answer {
	t.Helper()
	return r.post(t, path, "application/json", jsonText(body))
}

func (o payloadOwner) publicKey() string {
	return "z" + base58.Encode(o.key.Public().(ed25519.PublicKey))
}

func (o payloadOwner) sign(text []byte) string {
	return base64.StdEncoding.EncodeToString(ed25519.Sign(o.key, text))
}

// method returns a verification method of o with the key of an owner.
func (o payloadOwner) method(id string, of payloadOwner) extra {
	return extra{"id": id, "type": "Ed25519VerificationKey2020", "controller": o.DID, "publicKeyMultibase": of.publicKey()}
}

func (o payloadOwner) document(services ...extra) extra {
	return extra{
		"id": o.DID, "verificationMethod": []extra{o.method("#root", o)}, "authentication": []string{"#root"}, "service": services,
		"keyAgreement": []extra{{"id": "#x", "type": "X25519KeyAgreementKey2020", "controller": o.DID, "publicKeyMultibase": o.publicKey()}},
	}
}

// signPrepared returns the request in the answer to a call that prepares it, with its signature.
func (o payloadOwner) signPrepared(t testing.TB, a answer) extra {
	t.Helper()
	prepared := decoded[struct {
		Request extra
		Payload string `json:"payload_to_sign"`
	}](t, a)
	payload, _ := hex.DecodeString(prepared.Payload[2:])
	prepared.Request["signature"] = o.sign(payload)
	return prepared.Request
}

func (o payloadOwner) prepareRegistration(t testing.TB, r *relay, services ...extra) answer {
	t.Helper()
	return r.postJSON(t, "/register-did/prepare", extra{"did": o.DID, "root_pubkey": o.publicKey(), "did_document": o.document(services...)})
}

func (o payloadOwner) register(t testing.TB, r *relay, services ...extra) answer {
	t.Helper()
	return r.postJSON(t, "/register-did", o.signPrepared(t, o.prepareRegistration(t, r, services...)))
}

func (o payloadOwner) prepare(t testing.TB, r *relay, action string, members extra) answer {
	t.Helper()
	return r.postJSON(t, "/dids/"+o.DID+"/prepare", merged(extra{"did": o.DID, "action": action}, members))
}

func (o payloadOwner) submit(t testing.TB, r *relay, signed extra) answer {
	t.Helper()
	return r.postJSON(t, "/dids/"+o.DID+"/document", signed)
}

// change makes a change, or fails the test.
func (o payloadOwner) change(t testing.TB, r *relay, action string, members extra) {
	t.Helper()
	wantType(t, o.submit(t, r, o.signPrepared(t, o.prepare(t, r, action, members))), http.StatusAccepted)
}

func merged(members, more extra) extra {
	all := maps.Clone(members)
	maps.Copy(all, more)
	return all
}

// setRules sets the first delivery policy of the DID.
func (o payloadOwner) setRules(t testing.TB, r *relay, rules ...extra) {
	t.Helper()
	wantJSON(t, o.putRules(t, r, ofDID(wallet{DID: o.DID}), rules...), `{"revision":1}`)
}

// putRules asks to set the first delivery policy of a scope.
func (o payloadOwner) putRules(t testing.TB, r *relay, s scope, rules ...extra) answer {
	t.Helper()
	challenge, audience := r.boundChallenge(t, wallet{DID: o.DID})
	return r.send(t, request{Method: http.MethodPut, Path: s.path, Body: jsonText(extra{
		"did": o.DID, "challenge": challenge, "audience": audience,
		"signature": hex.EncodeToString(ed25519.Sign(o.key, []byte("holdmail pickup\n"+audience+"\n"+challenge))),
		"policy":    extra{"scope": s.json, "revision": 1, "operator_did": o.DID, "ruleset": rules},
	})})
}

// envelope returns an envelope with a ciphertext of so many bytes. Its JSON has a space that must not get lost.
func (o payloadOwner) envelope(size int, members extra) string {
	ciphertext := make([]byte, size)
	rand.Read(ciphertext)
	head := jsonText(merged(extra{"message_id": uuid.NewV4().String(), "to": o.DID}, members))
	return head[:len(head)-1] + `, "payload":{"ciphertext_b64":"` + base64.StdEncoding.EncodeToString(ciphertext) + `"}}`
}

// chunks returns a set of chunks, and its id.
func (o payloadOwner) chunks(total, size int) (set []string, group string) {
	group = uuid.NewV4().String()
	for i := range total {
		set = append(set, o.envelope(size, extra{"message_group_id": group, "sequence_number": i, "total_chunks": total}))
	}
	return set, group
}

func (r *relay) relayEnvelope(t testing.TB, envelope string) answer {
	t.Helper()
	return r.post(t, "/relay", "application/json", envelope)
}

// mustRelay fails the test unless each of the envelopes is accepted with a code.
func (r *relay) mustRelay(t testing.TB, code string, envelopes ...string) {
	t.Helper()
	status := map[string]int{"accepted": http.StatusAccepted, "staged": http.StatusAccepted, "chunk_set_delivered": http.StatusOK}[code]
	for _, e := range envelopes {
		if a := r.relayEnvelope(t, e); a.Status != status || !bytes.Contains(a.Body, []byte(`"code":"`+code+`"`)) {
			t.Fatalf("answer %d %s, want %d %s\n%s", a.Status, a.Body, status, code, r.log)
		}
	}
}

// payloadShelf is the cache or the archive of an owner at a relay.
type payloadShelf struct {
	payloadOwner
	relay   *relay
	name    string
	changed extra // members of the proofs
}

func (o payloadOwner) cache(r *relay) payloadShelf   { return payloadShelf{o, r, "cache", nil} }
func (o payloadOwner) archive(r *relay) payloadShelf { return payloadShelf{o, r, "archive", nil} }

// request returns a call with a new proof. The operation "ack" is a POST.
func (s payloadShelf) request(path, operation, subject string) request {
	p := merged(extra{
		"did": s.DID, "device_id": "", "service_id": s.DID + "#" + s.name, "cache_endpoint": s.relay.publicURL(), "key_id": s.DID + "#root",
		"timestamp": time.Now().UTC().Format(time.RFC3339), "nonce": uuid.NewV4().String(),
	}, s.changed)
	q := request{Method: http.MethodGet, Path: "/" + s.name + path, Header: map[string]string{"X-Recipient-DID": s.DID}}
	text := fmt.Sprintf("openpayload:%s:retrieval-proof:v1\noperation=%s\ndid=%s\n", s.name, operation, s.DID)
	for _, name := range []string{"device_id", "service_id", "cache_endpoint", "key_id", "timestamp", "nonce"} {
		text += fmt.Sprintf("%s=%s\n", name, p[name])
		q.Header["X-"+strings.ReplaceAll(name, "_", "-")] = p[name].(string)
	}
	q.Header["X-Signature"] = s.sign([]byte(text + "subject=" + subject))
	if operation == "ack" {
		q.Method, q.Body = http.MethodPost, jsonText(merged(p, extra{"signature_b64": q.Header["X-Signature"], "message_ids": strings.Split(subject, ",")}))
	}
	return q
}

func (s payloadShelf) summary() request { return s.request("/summary/"+s.DID, "summary", "*") }

type shelvedMessage struct {
	ID       string `json:"message_id"`
	Envelope json.RawMessage
}

func (s payloadShelf) ids(t testing.TB) (ids []string) {
	t.Helper()
	for _, m := range decoded[struct{ Messages []shelvedMessage }](t, s.relay.send(t, s.summary())).Messages {
		ids = append(ids, m.ID)
	}
	return ids
}

// envelopes returns the bytes of everything on the shelf.
func (s payloadShelf) envelopes(t testing.TB) (got []string) {
	t.Helper()
	for _, id := range s.ids(t) {
		a := s.relay.send(t, s.request("/message/"+s.DID+"/"+id, "pull_message", id))
		got = append(got, string(decoded[struct{ Message shelvedMessage }](t, a).Message.Envelope))
	}
	return got
}

// want fails the test unless the shelf has exactly these bytes, in this order.
func (s payloadShelf) want(t testing.TB, envelopes ...string) {
	t.Helper()
	if got := s.envelopes(t); !slices.Equal(got, envelopes) {
		t.Fatalf("the %s has %.90q, want %.90q", s.name, got, envelopes)
	}
}

func (s payloadShelf) acknowledgeAll(t testing.TB) {
	t.Helper()
	ids := slices.Sorted(slices.Values(s.ids(t)))
	wantJSON(t, s.relay.send(t, s.request("/ack", "ack", strings.Join(ids, ","))), jsonText(extra{"acked": len(ids), "message_ids": ids}))
	s.want(t)
}

// awaitPayloadBytes waits until holdmail status shows a size of all OpenPayload messages from least to most.
func (r *relay) awaitPayloadBytes(t testing.TB, least, most int64) {
	t.Helper()
	eventually(t, time.Minute, func() (bool, string) {
		out, _ := r.command("status", "--json").Output() // its exit code reports problems of the relay
		var s struct{ OpenPayload struct{ Bytes int64 } }
		err := json.Unmarshal(out, &s)
		return err == nil && least <= s.OpenPayload.Bytes && s.OpenPayload.Bytes <= most, fmt.Sprintf("%+v, %v; want %d to %d bytes", s, err, least, most)
	})
}
