package didcomm_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/didcomm"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
)

var _ didcomm.Services = (*services.Directory)(nil)

const (
	audience   = "https://relay.example/didcomm"
	didPolicy  = "/delivery-policies/dids/did:cid:ann"
	workPolicy = "/delivery-policies/personas/work"
	asAnn      = "?did=did:cid:ann&challenge=valid&signature=ann&audience=" + audience
)

// policyBook keeps delivery policies in memory.
type policyBook struct {
	records map[storage.PolicyScope]storage.PolicyRecord
	err     error // of SetPolicy
}

func (b *policyBook) Policies(_ context.Context, scopes ...storage.PolicyScope) (records []storage.PolicyRecord, err error) {
	for _, s := range scopes {
		records = append(records, b.records[s])
	}
	return records, nil
}

func (b *policyBook) Personas(_ context.Context, name string) iter.Seq2[storage.PolicyRecord, error] {
	return func(yield func(storage.PolicyRecord, error) bool) {
		for scope, record := range b.records {
			if scope.Persona == name && !yield(record, nil) {
				return
			}
		}
	}
}

func (b *policyBook) SetPolicy(_ context.Context, scope storage.PolicyScope, r storage.PolicyRecord, _ storage.Source) error {
	last := b.records[scope].Revision
	if b.err == nil && r.Revision != last+1 {
		return fmt.Errorf("setting: %w", &storage.RevisionError{Current: last})
	}
	if b.err == nil {
		b.records[scope] = r
	}
	return b.err
}

// directory knows the service #cache of did:web:relay.example.
type directory struct {
	lookups int
	during  func() // called by each lookup, unless it is nil
}

func (d *directory) Here(t policy.Target) bool { return t.ServiceDID == policy.Here }

func (d *directory) Locate(_ context.Context, t policy.Target, step string) (services.Place, error) {
	d.lookups++
	if f := d.during; f != nil {
		d.during = nil
		f()
	}
	switch t.ServiceDID {
	case policy.Here, "did:web:relay.example":
		return services.Place{}, nil
	case "did:web:down.example":
		return services.Place{}, fmt.Errorf("%w: connection refused", resolve.ErrUnreachable)
	}
	return services.Place{}, fmt.Errorf("%w: %s has none", services.ErrTarget, step)
}

// newPolicyRelay returns a relay without policies that looks up services in the directory.
func newPolicyRelay() (relay, *policyBook, *directory) {
	r := newRelay(audience)
	book, services := &policyBook{records: map[storage.PolicyScope]storage.PolicyRecord{}}, &directory{}
	r.api.Policies, r.api.Services = book, services
	return r.serve(), book, services
}

// proved returns the body of a call with ann's proof for this relay and more members.
func proved(more string) string {
	return signed(ann, "valid", "ann", `,"audience":"`+audience+`"`+more)
}

// storePolicy returns a policy of ann that stores all mail at the services of these DIDs.
func storePolicy(scope string, revision int, dids ...string) string {
	targets := ""
	for _, id := range dids {
		targets += fmt.Sprintf(`,{"service_did":%q,"service_id":"%[1]s#cache","priority":1,"weight":1}`, id)
	}
	return fmt.Sprintf(`{"scope":%s,"revision":%d,"operator_did":"did:cid:ann","ruleset":[{"id":"all","priority":1,"conditions":[],"action":{"type":"DeliveryPlan/v1","entry_step":"s",`+
		`"steps":[{"id":"s","type":"Store","targets":[%s],"placement":{"desired_replicas":1,"required_replicas":1,"selection":"Priority"}}]}}]}`, scope, revision, strings.TrimPrefix(targets, ","))
}

const (
	annScope  = `{"type":"DID","did":"did:cid:ann"}`
	workScope = `{"type":"PERSONA","persona":"work"}`
)

func TestAnOwnerSetsReadsAndClearsAPolicy(t *testing.T) {
	for path, scope := range map[string]string{didPolicy: annScope, workPolicy: workScope} {
		t.Run(path, func(t *testing.T) {
			r, _, _ := newPolicyRelay()
			res, body := r.call(t, "GET", path+asAnn, "")
			check(t, res, body, 404, `{"error":"there is no delivery policy","code":"policy_not_found","revision":0}`)
			res, body = r.call(t, "PUT", path, proved(`,"next":true,"constraints":{"max_replicas":2},"policy":`+storePolicy(scope, 1, "did:web:relay.example")))
			check(t, res, body, 200, `{"revision":1,"challenge":"next-1"}`)
			res, body = r.call(t, "GET", path+asAnn, "")
			if res.StatusCode != 200 || !strings.HasPrefix(body, `{"revision":1,"policy":{"policy_id":"0x`) || !strings.HasSuffix(body, `,"constraints":{"max_replicas":2}}`) {
				t.Errorf("response = %d %s", res.StatusCode, body)
			}
			for _, stale := range []string{`,"revision":1`, `,"revision":3`, `,"policy":` + storePolicy(scope, 1, policy.Here)} {
				res, body = r.call(t, "PUT", path, proved(stale))
				check(t, res, body, 409, `{"error":"the policy has revision 1, so a change must have revision 2","code":"policy_revision_conflict","revision":1}`)
			}
			res, body = r.call(t, "DELETE", path, proved(`,"revision":2`))
			check(t, res, body, 200, `{"revision":2}`)
			res, body = r.call(t, "GET", path+asAnn, "")
			check(t, res, body, 404, `{"error":"there is no delivery policy","code":"policy_not_found","revision":2}`)
			res, body = r.call(t, "PUT", path, proved(`,"revision":3`))
			check(t, res, body, 200, `{"revision":3}`)
			res, body = r.call(t, "GET", path+asAnn, "")
			check(t, res, body, 200, `{"revision":3}`)
		})
	}
}

// A client that names hosts that hang must not use up all lookups.
func TestAClientLooksUpFewServicesAtTheSameTime(t *testing.T) {
	r, _, services := newPolicyRelay()
	r.api.LookupLimits = func(*http.Request) []quota.Limit { return []quota.Limit{{Name: "client", Max: 1}} }
	set := func(revision int, id string) (*http.Response, string) {
		return r.call(t, "PUT", didPolicy, proved(`,"policy":`+storePolicy(annScope, revision, id)))
	}
	services.during = func() {
		res, body := set(1, "did:web:relay.example")
		check(t, res, body, 429, `{"error":"the services of your other policies are still being looked up"}`)
		res, body = set(1, policy.Here) // needs no lookup
		check(t, res, body, 200, `{"revision":1}`)
	}
	for revision := 2; revision <= 3; revision++ {
		res, body := set(revision, "did:web:relay.example")
		check(t, res, body, 200, fmt.Sprintf(`{"revision":%d}`, revision))
	}
}

func TestInvalidChangesOfAPolicy(t *testing.T) {
	for _, tt := range []struct {
		name, path, body string
		status           int
		want             string // a part of the answer
	}{
		{"no proof", didPolicy, `{"revision":1}`, 400, "did, challenge and signature are required"},
		{"a plain proof", didPolicy, signed(ann, "valid", "ann", `,"revision":1`), 400, "audience is required"},
		{"a proof for another relay", didPolicy, signed(ann, "valid", "ann", `,"revision":1,"audience":"https://other.example"`), 401, "another relay"},
		{"a wrong signature", didPolicy, signed(ann, "valid", "bob", `,"revision":1,"audience":"`+audience+`"`), 401, "signature"},
		{"another DID", "/delivery-policies/dids/did:cid:bob", proved(`,"revision":1`), 403, "only the DID itself"},
		{"no DID", "/delivery-policies/dids/ann", proved(`,"revision":1`), 403, "only the DID itself"},
		{"no name", "/delivery-policies/personas/..", proved(`,"revision":1`), 422, "invalid_policy_scope"},
		{"no revision", didPolicy, proved(""), 400, "revision is required"},
		{"a revision of 0", didPolicy, proved(`,"revision":0`), 400, "revision is required"},
		{"a revision as text", didPolicy, proved(`,"revision":"1"`), 400, "revision is required"},
		{"a policy for another DID", didPolicy, proved(`,"policy":` + strings.ReplaceAll(storePolicy(annScope, 1, policy.Here), "cid:ann", "cid:bob")), 422, "invalid_policy_scope"},
		{"a policy for a persona", didPolicy, proved(`,"policy":` + storePolicy(workScope, 1, policy.Here)), 422, "invalid_policy_scope"},
		{"a policy for a DID", workPolicy, proved(`,"policy":` + storePolicy(annScope, 1, policy.Here)), 422, "invalid_policy_scope"},
		{"a policy by another DID", workPolicy, proved(`,"policy":` + strings.ReplaceAll(storePolicy(workScope, 1, policy.Here), "cid:ann", "cid:bob")), 422, "invalid_policy_scope"},
		{"an unknown member", didPolicy, proved(`,"constraints":{"x":1}`), 422, "invalid_policy"},
		{"an unknown service", didPolicy, proved(`,"policy":` + storePolicy(annScope, 1, policy.Here, "did:web:other.example")), 422,
			`/policy/ruleset/0/action/steps/0/targets/1: this service cannot be used: Store has none","code":"invalid_route_target"`},
		{"a service that is down", didPolicy, proved(`,"policy":` + storePolicy(annScope, 1, "did:web:down.example")), 503, "cannot be looked up now"},
		{"many services", didPolicy, proved(`,"policy":` + policyForRelays(65, 1)), 422, "policy_too_complex"},
		{"a long body", didPolicy, proved(`,"x":"` + strings.Repeat("x", 2<<20) + `"`), 413, "limit"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r, book, services := newPolicyRelay()
			res, body := r.call(t, "PUT", tt.path, tt.body)
			if res.StatusCode != tt.status || !strings.Contains(body, tt.want) || len(book.records) > 0 {
				t.Errorf("response = %d %s, want %d with %q; %d policies are set", res.StatusCode, body, tt.status, tt.want, len(book.records))
			}
			if services.lookups > 2 {
				t.Errorf("%d lookups", services.lookups)
			}
		})
	}
}

func TestAStrangerGetsOneAnswerWhateverAnOwnerHasSet(t *testing.T) {
	for _, isPublic := range []func(did.ID) bool{nil, func(owner did.ID) bool { return owner == "did:cid:bob" }} {
		for _, record := range []storage.PolicyRecord{{}, {Revision: 2}, {Revision: 1, Document: []byte("{}")}, {Revision: 1, Document: []byte("damaged")}} {
			r, book, _ := newPolicyRelay()
			r.api.IsPublic = isPublic
			book.records[storage.PolicyScope{Recipient: ann}], book.records[storage.PolicyScope{Recipient: ann, Persona: "work"}] = record, record
			for _, path := range []string{didPolicy, didPolicy + "/ceilings", workPolicy, workPolicy + "/ceilings"} {
				res, body := r.call(t, "GET", path+"?did=did:cid:ann", "")
				check(t, res, body, 400, `{"error":"did, challenge, signature and audience are required, because only its owner can read a policy"}`)
				if res, body := r.call(t, "GET", path+strings.Replace(asAnn, "signature=ann", "signature=bob", 1), ""); res.StatusCode != 401 {
					t.Errorf("GET %s with another's signature = %d %s, want 401", path, res.StatusCode, body)
				}
			}
		}
	}
}

func TestAPersonaThatIsNotRegisteredIsPublicOnlyWithAPublicDID(t *testing.T) {
	r, book, _ := newPolicyRelay()
	r.api.IsPublic = func(owner did.ID) bool { return owner == "did:cid:bob" }
	for i, owner := range []string{ann, "did:cid:bob"} {
		book.records[storage.PolicyScope{Recipient: owner, Persona: "work"}] = storage.PolicyRecord{Revision: uint64(i + 1), Document: []byte("{}")}
		res, body := r.call(t, "GET", workPolicy, "")
		check(t, res, body, 404, `{"error":"there is no delivery policy","code":"policy_not_found","revision":0}`)
	}
	res, body := r.call(t, "GET", workPolicy+"?did=did:cid:bob", "")
	check(t, res, body, 200, `{"revision":2}`)
}

func allPublic(did.ID) bool { return true }

// A client must encode the percent sign in a did:web with a port.
func TestADIDInAPathIsDecodedOnce(t *testing.T) {
	r, book, _ := newPolicyRelay()
	r.api.IsPublic = allPublic
	const id = "did:web:relay.example%3A8443"
	book.records[storage.PolicyScope{Recipient: id}] = storage.PolicyRecord{Revision: 7}
	for path, revision := range map[string]string{url.PathEscape(id): "7", id: "0"} {
		res, body := r.call(t, "GET", "/delivery-policies/dids/"+path, "")
		check(t, res, body, 404, `{"error":"there is no delivery policy","code":"policy_not_found","revision":`+revision+`}`)
	}
}

func TestOnAClosedRelayOnlyAnOwnerReadsItsPolicy(t *testing.T) {
	r, book, _ := newPolicyRelay()
	r.api.IsPublic = allPublic
	r.api.Serves = func(owner did.ID) bool { return owner == ann }
	for _, scope := range []storage.PolicyScope{{Recipient: ann}, {Recipient: ann, Persona: "work"}} {
		book.records[scope] = storage.PolicyRecord{Revision: 1, Document: []byte("{}")}
	}
	proof := "challenge=valid&signature=ann&audience=" + url.QueryEscape(audience)
	for _, tt := range []struct {
		path   string
		status int
	}{
		{didPolicy + "?" + proof, 200},
		{workPolicy + "?did=did:cid:ann&" + proof, 200},
		{didPolicy, 400},
		{workPolicy, 400},
		{workPolicy + "?" + proof, 400},
		{didPolicy + "?challenge=valid&signature=ann", 400},
		{didPolicy + "?challenge=valid&signature=bob&audience=" + url.QueryEscape(audience), 401},
		{"/delivery-policies/dids/did:cid:bob?" + proof, 403},
		{"/delivery-policies/dids/did:cid:bob?did=did:cid:ann&" + proof, 403},
		{"/delivery-policies/dids/did:cid:bob", 400},
	} {
		if res, body := r.call(t, "GET", tt.path, ""); res.StatusCode != tt.status {
			t.Errorf("GET %s = %d %s, want %d", tt.path, res.StatusCode, body, tt.status)
		}
	}
	res, body := r.call(t, "PUT", "/delivery-policies/dids/did:cid:bob", strings.Replace(proved(`,"revision":1`), "did:cid:ann", "did:cid:bob", 1))
	check(t, res, body, 403, `{"error":"this relay does this only for the owners on its list"}`)
}

func TestAFullStoreOfPoliciesIsNamed(t *testing.T) {
	r, book, _ := newPolicyRelay()
	book.err = fmt.Errorf("setting: %w", storage.ErrFull)
	res, body := r.call(t, "PUT", didPolicy, proved(`,"revision":1`))
	check(t, res, body, 429, `{"error":"the space for delivery policies is full"}`)
}

func TestALargeEnvelopeForAPersonaIsRefusedBeforeItsBodyIsRead(t *testing.T) {
	limited := func(bytes int) storage.PolicyRecord {
		return storage.PolicyRecord{Revision: 1, Document: fmt.Appendf(nil, `{"constraints":{"max_http_envelope_bytes":%d},"policy":null}`, bytes)}
	}
	post := func(r relay, path string, length int64, headers ...string) (status int, read bool) {
		body := &readRecorder{Reader: iotest.ErrReader(errors.New("the connection broke"))}
		req := httptest.NewRequest("POST", path, body)
		req.ContentLength = length
		req.Header.Set("Content-Type", packedType)
		for i := 0; i < len(headers); i += 2 {
			req.Header.Set(headers[i], headers[i+1])
		}
		w := httptest.NewRecorder()
		r.ServeHTTP(w, req)
		return w.Code, body.read
	}
	r, book, _ := newPolicyRelay()
	book.records[storage.PolicyScope{Recipient: ann, Persona: "work"}] = limited(2000)
	book.records[storage.PolicyScope{Recipient: "did:cid:bob", Persona: "work"}] = limited(3000)
	for _, path := range []string{"/as/work", "/as/WORK/api/v1/messages"} {
		if status, read := post(r, path, 3001); status != http.StatusRequestEntityTooLarge || read {
			t.Errorf("%s: status %d, the body was read: %t; want 413 and false", path, status, read)
		}
	}
	for _, tt := range []struct {
		name, path string
		length     int64
		headers    []string
	}{
		{"as large as the largest limit", "/as/work", 3000, nil},
		{"without a persona", "/", 3001, nil},
		{"another persona", "/as/home", 3001, nil},
		{"without a length", "/as/work", -1, nil},
		{"a form that is longer than the envelope", "/as/work", 3001, []string{"Content-Type", "application/json"}},
		{"compressed", "/as/work", 3001, []string{"Content-Encoding", "gzip"}},
	} {
		if status, read := post(r, tt.path, tt.length, tt.headers...); status != http.StatusBadRequest || !read {
			t.Errorf("%s: status %d, the body was read: %t; want 400 and true", tt.name, status, read)
		}
	}
	r.api.Serves = func(did.ID) bool { return true }
	if status, read := post(r, "/as/work", 3001); !read {
		t.Errorf("a relay with a list of owners shows the limit of a persona: status %d", status)
	}
	r.api.Serves = nil
	book.records[storage.PolicyScope{Recipient: "did:cid:cyd", Persona: "work"}] = storage.PolicyRecord{Revision: 2}
	if status, read := post(r, "/as/work", 3001); !read {
		t.Errorf("with an owner who has no limit: status %d, want that the body is read", status)
	}
}

// readRecorder records whether it was read.
type readRecorder struct {
	io.Reader
	read bool
}

func (r *readRecorder) Read(p []byte) (int, error) {
	r.read = true
	return r.Reader.Read(p)
}

func TestThePolicyOfAnExpiredPersonaIsClearedButNotSet(t *testing.T) {
	r, book, _ := newPolicyRelay()
	r.api.IsPublic = allPublic
	r.api.Registration = func(context.Context, string, did.ID) (policy.Registration, error) {
		return policy.Registration{Operator: ann}, nil
	}
	book.records[storage.PolicyScope{Recipient: ann, Persona: "work"}] = storage.PolicyRecord{Revision: 1, Document: []byte("{}")}
	res, body := r.call(t, "PUT", workPolicy, proved(`,"policy":`+storePolicy(workScope, 2, policy.Here)))
	check(t, res, body, 422, `{"error":"this persona has expired: renew it before you set its policy","code":"persona_not_active"}`)
	res, body = r.call(t, "GET", workPolicy, "")
	check(t, res, body, 200, `{"revision":1}`)
	res, body = r.call(t, "DELETE", workPolicy, proved(`,"revision":2`))
	check(t, res, body, 200, `{"revision":2}`)
}

func TestOperatorOfAloneKeepsAPersonaForItsOperator(t *testing.T) {
	r, _, _ := newPolicyRelay()
	operator := did.ID("did:cid:bob")
	r.api.OperatorOf = func(context.Context, string, did.ID) (did.ID, error) { return operator, nil }
	change := proved(`,"policy":` + storePolicy(workScope, 1, policy.Here))
	res, body := r.call(t, "PUT", workPolicy, change)
	check(t, res, body, 403, `{"error":"this persona is registered in the directory, so only its operator sets its policy","code":"not_persona_operator"}`)
	operator = ann
	res, body = r.call(t, "PUT", workPolicy, change)
	check(t, res, body, 200, `{"revision":1}`)
}

func TestCeilingsOfADIDAndOfAPersona(t *testing.T) {
	r, book, _ := newPolicyRelay()
	r.api.RelayLimits = func(did.ID) policy.Constraints { return policy.Constraints{CacheSeconds: 60} }
	r.api.IsPublic = allPublic
	r.api.Registration = func(context.Context, string, did.ID) (policy.Registration, error) {
		return policy.Registration{Operator: "did:cid:bob", Active: true, Constraints: policy.Constraints{MaxReplicas: 2}, Controllers: make([]did.Key, 1)}, nil
	}
	book.records[storage.PolicyScope{Recipient: ann}] = storage.PolicyRecord{Revision: 1, Document: []byte(`{"constraints":{"max_replicas":3}}`)}
	book.records[storage.PolicyScope{Recipient: "did:cid:bob", Persona: "work"}] = storage.PolicyRecord{Revision: 1, Document: []byte(`{"constraints":{"max_chunk_bytes":9}}`)}
	res, body := r.call(t, "GET", didPolicy+"/ceilings", "")
	check(t, res, body, 200, `{"relay":{"requested_cache_seconds":60}}`)
	res, body = r.call(t, "GET", workPolicy+"/ceilings?did=did:cid:ann", "")
	check(t, res, body, 200, `{"relay":{"requested_cache_seconds":60},"recipient":{"max_replicas":3},`+
		`"persona":{"operator_did":"did:cid:bob","active":true,"constraints":{"max_chunk_bytes":9,"max_replicas":2}}}`)
	res, body = r.call(t, "GET", workPolicy+"/ceilings", "")
	check(t, res, body, 400, `{"error":"did is required, because the ceilings of a persona depend on the recipient"}`)
}
