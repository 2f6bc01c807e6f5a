package relay

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/parcel"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/storagetest"
	"github.com/holdmail/holdmail/storage/table"
)

const here, there = "https://here.example.org", "https://there.example.org"

// world is a relay. Its outbox is sent only after run.
type world struct {
	*Service
	t        *testing.T
	store    *bolt.Store
	dispatch *dispatch.Service
	// answer is what all other relays do. It returns the body of an answer with the status 200.
	answer func(to safehttp.Endpoint, m safehttp.Message) (string, error)
}

func newWorld(t *testing.T) *world {
	w, log := &world{t: t}, slog.New(slog.DiscardHandler)
	o := storagetest.Options(clock.NewFake(time.Now()))
	o.Policies = storage.PolicyCaps{Bytes: 1 << 20, SourceBytes: 1 << 20}
	var err error
	w.store, err = bolt.OpenMemory(bolt.Options{Options: o})
	w.must(err)
	t.Cleanup(func() { w.store.Close() })
	own, err := safehttp.ParseEndpoint(here)
	w.must(err)
	rows, places := table.Table{Rows: w.store.Rows()}, &services.Directory{Endpoints: []safehttp.Endpoint{own}}
	parcels := parcel.New(parcel.Options{
		Table: rows, Window: time.Hour, Now: time.Now, Log: log,
		Caps: parcel.Caps{All: 1 << 30, Box: 1 << 30, Source: 1 << 30, Staged: 1 << 30, Unaddressed: 1 << 30},
	})
	w.dispatch = dispatch.New(dispatch.Options{
		Store: w.store.Mailbox(), Rows: w.store.Rows(), Directory: places, Slots: 8, RouteTimeout: time.Hour,
		Others: []dispatch.Outbox{Outbox(parcels, places, w)}, Log: log,
	})
	w.Service = &Service{
		Directory: &directory.Directory{Table: rows, MaxDIDs: 100, Now: time.Now}, Parcels: parcels, Policies: w.dispatch, Followup: w.dispatch,
		Services: places, Ceilings: openpayload.Ceilings(48 * time.Hour), URL: here, Charge: func(context.Context, int64) error { return nil },
	}
	return w
}

func (w *world) must(err error) {
	if w.t.Helper(); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) run() {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		w.dispatch.Run(w.t.Context())
	}()
	w.t.Cleanup(func() { <-ended })
}

// Post implements Poster.
func (w *world) Post(_ context.Context, to safehttp.Endpoint, m safehttp.Message, _ ...quota.Limit) error {
	text, err := w.answer(to.Below(m.Targets[0].Path), m)
	if err != nil {
		return err
	}
	return m.Targets[0].Accept(200, []byte(text))
}

// owner has a DID in the directory.
type owner struct {
	did string
	key ed25519.PrivateKey
}

func (o owner) sign(text []byte) string {
	return base64.StdEncoding.EncodeToString(ed25519.Sign(o.key, text))
}

// register registers a DID with a name of three letters as its alias. Each service is a kind and a URL, such as
// "Cache " + here.
func (w *world) register(name string, services ...string) owner {
	o := owner{"did:openpayload:" + strings.Repeat(name, 6), ed25519.NewKeyFromSeed([]byte(strings.Repeat(name, 11)[:32]))}
	key, err := did.Ed25519Key(fmt.Sprintf("%x", o.key.Public()))
	w.must(err)
	var list []string
	for i, s := range services {
		kind, url, _ := strings.Cut(s, " ")
		list = append(list, fmt.Sprintf(`{"id":"#s%d","type":"OpenPayload%sService","serviceEndpoint":[%q],"authorization":["#root"]}`, i, kind, url))
	}
	document := fmt.Appendf(nil, `{"id":%[1]q,"authentication":["#root"],"service":[%[3]s],
		"verificationMethod":[{"id":"#root","type":"Ed25519VerificationKey2020","controller":%[1]q,"publicKeyMultibase":%[2]q}]}`,
		o.did, key.RawMultibase(), strings.Join(list, ","))
	p, err := w.Directory.PrepareRegistration(w.t.Context(), directory.Registration{DID: o.did, RootKey: key.RawMultibase(), Alias: name, Document: document})
	w.must(err)
	p.Request.Signature = o.sign(p.Payload)
	_, err = w.Directory.Register(w.t.Context(), p.Request, storage.Source{})
	w.must(err)
	return o
}

func (w *world) registerPersona(operator owner, name string) {
	q := directory.PersonaRequest{
		Action: "register_named_persona", Name: name, Operator: operator.did, Signer: "#root",
		Controllers: []string{"#root"}, Threshold: 1, ValidUntil: time.Now().Add(5 * time.Minute).Format(time.RFC3339),
	}
	p, err := w.Directory.PreparePersona(w.t.Context(), q)
	w.must(err)
	q.Nonce, q.Signature = fmt.Sprint(p.Nonce), operator.sign(p.Payload)
	_, err = w.Directory.SetPersona(w.t.Context(), q, storage.Source{})
	w.must(err)
}

// refuse sets the first policy of an owner's persona. It refuses mail for some DIDs with a code.
func (w *world) refuse(o owner, persona string, code int, dids ...string) {
	document, err := json.Marshal(policy.Record{Policy: &policy.Policy{
		Scope: policy.Scope{Type: policy.PersonaScope, Persona: persona}, Operator: o.did, Revision: 1, TTLSeconds: 60,
		Rules: []policy.Rule{{
			ID: "r", Conditions: []policy.Condition{{Type: policy.RecipientIn, DIDs: dids}}, Action: policy.Action{Type: policy.Reject, ReasonCode: &code},
		}},
	}})
	w.must(err)
	w.must(w.store.Mailbox().SetPolicy(w.t.Context(), storage.PolicyScope{Recipient: o.did, Persona: persona}, storage.PolicyRecord{Revision: 1, Document: document}, storage.Source{}))
}

func envelopeFor(to string) string {
	return fmt.Sprintf(`{"message_id":%q,"to":%q,"payload":{}}`, uuid.NewV4().String(), to)
}

func (w *world) accept(envelope string, labels mailbox.Labels) (parcel.Receipt, error) {
	_, r, err := w.Accept(w.t.Context(), strings.NewReader(envelope), labels)
	return r, err
}

// cached returns how many envelopes the cache of an owner has.
func (w *world) cached(o owner) (n int) {
	r, err := w.Directory.Find(w.t.Context(), o.did)
	w.must(err)
	w.must(w.Parcels.Shelf(r.Box, openpayload.Cache).Each(w.t.Context(), func(parcel.Message) error { n++; return nil }))
	return n
}

func (w *world) deadLetters() (reasons []string) {
	for d, err := range w.dispatch.DeadLetters(w.t.Context()) {
		w.must(err)
		reasons = append(reasons, d.Reason)
	}
	return reasons
}
