package directory

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"encoding/json/jsontext"
	"fmt"
	"iter"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/mr-tron/base58"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/storagetest"
	"github.com/holdmail/holdmail/storage/table"
)

// accepted is the code of a call that has no error.
const accepted openpayload.Code = ""

// world is a directory with a clock and a DNS zone for tests.
type world struct {
	*Directory
	t       *testing.T
	now     time.Time
	from    storage.Source      // of all calls
	zone    map[string][]string // TXT records by name
	lookups int
	deleted []string // the boxes that Deleted was called for
}

func newWorld(t *testing.T) *world {
	t.Helper()
	w := &world{t: t, now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), zone: map[string][]string{}}
	engine, err := bolt.OpenMemory(bolt.Options{Options: storagetest.Options(clock.NewFake(w.now))})
	w.want(err, accepted)
	t.Cleanup(func() { engine.Close() })
	w.Directory = &Directory{
		Table: table.Table{Rows: engine.Rows()}, MaxDIDs: 100, Now: func() time.Time { return w.now },
		Deleted: func(_ context.Context, r *Record) { w.deleted = append(w.deleted, r.Box) },
		DNS:     dnsWith(w.lookup),
	}
	return w
}

func dnsWith(lookup func(context.Context, string) ([]string, error)) *DNS {
	n := NewDNS("", slog.New(slog.DiscardHandler))
	n.lookup = lookup
	return n
}

func (w *world) lookup(_ context.Context, name string) ([]string, error) {
	w.lookups++
	if values, found := w.zone[name]; found {
		return values, nil
	}
	return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
}

func (w *world) pass(d time.Duration) { w.now = w.now.Add(d) }

// want ends the test unless err is a refusal with a code, or nil for accepted.
func (w *world) want(err error, code openpayload.Code) {
	w.t.Helper()
	if got := openpayload.CodeOf(err); got != code || (err == nil) != (code == accepted) {
		w.t.Fatalf("got the code %q (%v), want %q", got, err, code)
	}
}

// errorOf returns the error of a call with two results.
func errorOf[T any](_ T, err error) error { return err }

// owner has a DID and its root key.
type owner struct {
	did string
	key ed25519.PrivateKey
}

func newOwner() owner {
	public, key, _ := ed25519.GenerateKey(rand.Reader)
	return owner{"did:openpayload:" + base58.Encode(public[:16]), key}
}

// withKeyOf returns o as somebody who signs with the key of another owner.
func (o owner) withKeyOf(other owner) owner { return owner{o.did, other.key} }

func (o owner) publicKey() string { return "z" + base58.Encode(o.key.Public().(ed25519.PublicKey)) }

func (o owner) sign(s Signed) string {
	return base64.StdEncoding.EncodeToString(ed25519.Sign(o.key, s))
}

func (o owner) method(id string) jsontext.Value {
	return fmt.Appendf(nil, `{"id":%q,"type":"Ed25519VerificationKey2020","controller":%q,"publicKeyMultibase":%q}`, id, o.did, o.publicKey())
}

// registration returns an unprepared registration whose document has the root key as "#root", and more members.
func (o owner) registration(more string) Registration {
	document := fmt.Appendf(nil, `{"id":%q,"verificationMethod":[%s],"authentication":["#root"]%s}`, o.did, o.method("#root"), more)
	return Registration{DID: o.did, RootKey: o.publicKey(), Document: document}
}

func (w *world) signedRegistration(o owner, q Registration) Registration {
	w.t.Helper()
	p, err := w.PrepareRegistration(w.t.Context(), q)
	w.want(err, accepted)
	p.Request.Signature = o.sign(p.Payload)
	return p.Request
}

func (w *world) submitRegistration(q Registration) error {
	return errorOf(w.Register(w.t.Context(), q, w.from))
}

func (w *world) tryRegister(o owner) error {
	w.t.Helper()
	return w.submitRegistration(w.signedRegistration(o, o.registration("")))
}

// registered returns a new owner whose DID is registered.
func (w *world) registered() owner {
	w.t.Helper()
	o := newOwner()
	w.want(w.tryRegister(o), accepted)
	return o
}

func (w *world) signedChange(o owner, c Change) (Change, error) {
	c.DID = o.did
	p, err := w.PrepareChange(w.t.Context(), c)
	p.Request.Signature = o.sign(p.Payload)
	return p.Request, err
}

func (w *world) submitChange(c Change) error { return errorOf(w.Change(w.t.Context(), c)) }

// change prepares, signs and submits a change.
func (w *world) change(o owner, c Change) error {
	c, err := w.signedChange(o, c)
	if err != nil {
		return err
	}
	return w.submitChange(c)
}

func (w *world) record(o owner) *Record {
	w.t.Helper()
	r, err := w.Find(w.t.Context(), o.did)
	w.want(err, accepted)
	return r
}

// reach returns the error of a sender that addresses a target.
func (w *world) reach(target string) error { return errorOf(w.Recipient(w.t.Context(), target)) }

func (w *world) wantPlaces(want int64) {
	w.t.Helper()
	var got int64
	w.want(errorOf(w.Table.Read(w.t.Context(), placeRows, &got)), accepted)
	if got != want {
		w.t.Fatalf("%d places are taken, want %d", got, want)
	}
}

func (w *world) collect(lines iter.Seq2[string, error]) (all []string) {
	w.t.Helper()
	for line, err := range lines {
		w.want(err, accepted)
		all = append(all, line)
	}
	return all
}
