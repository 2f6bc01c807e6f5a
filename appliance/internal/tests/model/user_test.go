package model

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/parcel"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/proof"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/storage"
)

// user is the owner of a mailbox, or of a cache, at each relay.
type user struct {
	did      string
	key      ed25519.PrivateKey // nil for DIDComm
	plans    map[string]*policy.Action
	names    map[string]bool // hosts that a plan or the document has ever named for the mailbox
	sentAway map[string]bool // by relay: a plan there has ever begun elsewhere
	archive  bool            // a plan has ever been content with an archive
}

func newUser(name string, payload bool) *user {
	u := &user{did: "did:web:" + name + ".test", plans: map[string]*policy.Action{}, names: map[string]bool{}, sentAway: map[string]bool{}}
	if payload {
		seed := sha256.Sum256([]byte(name))
		u.did, u.key = "did:openpayload:"+strings.Repeat(name, 6), ed25519.NewKeyFromSeed(seed[:])
	}
	return u
}

func (u *user) String() string { return u.did }

func (u *user) sign(text []byte) string {
	return base64.StdEncoding.EncodeToString(ed25519.Sign(u.key, text))
}

// register registers u at a relay, with a cache at a host.
func (u *user) register(r *node, alias, cache string) {
	public, err := did.Ed25519Key(fmt.Sprintf("%x", u.key.Public()))
	r.world.must(err)
	document := fmt.Sprintf(`{"id":%[1]q,"authentication":["#root"],
		"verificationMethod":[{"id":"#root","type":"Ed25519VerificationKey2020","controller":%[1]q,"publicKeyMultibase":%[2]q}],
		"service":[{"id":"#cache","type":%[3]q,"serviceEndpoint":[%[4]q],"authorization":["#root"]}]}`,
		u.did, public.RawMultibase(), policy.CacheService, "https://"+cache)
	p, err := r.directory.PrepareRegistration(r.world.Context(), directory.Registration{DID: u.did, RootKey: public.RawMultibase(), Alias: alias, Document: []byte(document)})
	r.world.must(err)
	p.Request.Signature = u.sign(p.Payload)
	_, err = r.directory.Register(r.world.Context(), p.Request, storage.Source{})
	r.world.must(err)
	u.names[cache] = true
}

// setPlan sets the policy of u at a relay: one plan for all mail.
func (u *user) setPlan(r *node, plan policy.Action) {
	scope := storage.PolicyScope{Recipient: u.did}
	last, err := r.store.Mailbox().Policies(r.world.Context(), scope)
	r.world.must(err)
	revision := last[0].Revision + 1
	document, err := json.Marshal(policy.Record{Policy: &policy.Policy{
		Scope: policy.Scope{Type: policy.DIDScope, DID: u.did}, Operator: u.did, Revision: revision, TTLSeconds: 60,
		Rules: []policy.Rule{{ID: "all", Action: plan}},
	}})
	r.world.must(err)
	_, err = policy.ParseRecord(document)
	r.world.must(err)
	r.world.must(r.store.Mailbox().SetPolicy(r.world.Context(), scope, storage.PolicyRecord{Revision: revision, Document: document}, storage.Source{}))
	u.sentAway[r.host] = u.sentAway[r.host] || !storesFirstAt(plan, r.host) || u.plans[r.host] == nil && len(r.world.messages) > 0
	u.plans[r.host] = &plan
	u.archive = u.archive || mayEndInArchive(plan, plan.Entry)
	for _, s := range plan.Steps {
		for _, t := range s.Targets {
			if s.Type != policy.Archive {
				u.names[strings.TrimPrefix(t.ServiceDID, "did:web:")] = true
			}
		}
	}
}

// mayEndInArchive reports whether a plan can go from a step to its end through archives alone.
func mayEndInArchive(plan policy.Action, from string) bool {
	for _, s := range plan.Steps {
		if s.ID == from && s.Type != policy.Archive {
			return false
		}
	}
	for _, t := range plan.Transitions {
		if t.From == from && t.Trigger == policy.Always {
			return mayEndInArchive(plan, t.To)
		}
	}
	return true
}

// fetch returns what u can read at a relay, and a function that acknowledges it.
func (u *user) fetch(r *node, archive bool) (bodies []string, acknowledge func()) {
	if u.key != nil {
		return u.fetchParcels(r, archive)
	}
	w, name := r.world, u.did
	if archive {
		name = mailbox.ArchiveOf(name)
	}
	var ids []string
	for m, err := range r.store.Mailbox().List(w.Context(), name, "") {
		w.must(err)
		var body strings.Builder
		_, err = m.Body.WriteTo(&body)
		w.must(err)
		bodies, ids = append(bodies, body.String()), append(ids, m.ID)
	}
	return bodies, func() {
		_, err := r.store.Mailbox().Remove(w.Context(), name, ids)
		w.must(err)
	}
}

// fetchParcels returns nothing if the relay refuses the proof of u.
func (u *user) fetchParcels(r *node, archive bool) (bodies []string, acknowledge func()) {
	w, name := r.world, openpayload.Cache
	if archive {
		name = openpayload.Archive
	}
	p := proof.Proof{DID: u.did, Service: "#cache", Endpoint: "https://" + r.host, Key: "#root", Timestamp: time.Now().Format(time.RFC3339), Nonce: uuid.NewV4().String()}
	p.Signature = u.sign(fmt.Appendf(nil,
		"openpayload:%s:retrieval-proof:v1\noperation=summary\ndid=%s\ndevice_id=\nservice_id=%s\ncache_endpoint=%s\nkey_id=%s\ntimestamp=%s\nnonce=%s\nsubject=*",
		name, p.DID, p.Service, p.Endpoint, p.Key, p.Timestamp, p.Nonce))
	owner, err := r.proofs.Verify(w.Context(), p, proof.Call{Shelf: name, Operation: "summary", Subject: "*"})
	if openpayload.CodeOf(err) == openpayload.NotAuthorized {
		return nil, func() {}
	}
	w.must(err)
	var ids []string
	shelf := r.parcels.Shelf(owner.Box, name)
	w.must(shelf.Each(w.Context(), func(m parcel.Message) error {
		body, err := io.ReadAll(r.parcels.Open(w.Context(), m.Body))
		bodies, ids = append(bodies, string(body)), append(ids, m.ID)
		return err
	}))
	return bodies, func() {
		_, err := shelf.Acknowledge(w.Context(), ids)
		w.must(err)
		w.must(r.parcels.Sweep(w.Context()))
	}
}

// deadLetters returns how many messages a relay reports as dead letters for u.
func (u *user) deadLetters(r *node) (n int) {
	name := u.did
	if u.key != nil {
		record, err := r.directory.Find(r.world.Context(), u.did)
		r.world.must(err)
		name = record.Box
	}
	for letter, err := range r.dispatch.DeadLetters(r.world.Context()) {
		if r.world.must(err); letter.Mailbox == name && letter.Reason != "" {
			n++
		}
	}
	return n
}
