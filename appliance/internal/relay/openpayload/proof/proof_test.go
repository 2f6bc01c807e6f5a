package proof

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mr-tron/base58"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/storagetest"
	"github.com/holdmail/holdmail/storage/table"
)

const here, elsewhere = "https://here.example/cache", "https://elsewhere.example/cache"

// keyOf returns the key with an id.
func keyOf(id string) ed25519.PrivateKey { return ed25519.NewKeyFromSeed(fmt.Appendf(nil, "%32s", id)) }

func signature(key string, text []byte) string {
	return base64.StdEncoding.EncodeToString(ed25519.Sign(keyOf(key), text))
}

// registered returns a directory with one DID. Its key #root may read a cache here and elsewhere. Its key #plain only
// authenticates, and its key #reader does not.
func registered(t *testing.T, now time.Time) (d *directory.Directory, id string) {
	t.Helper()
	engine, err := bolt.OpenMemory(bolt.Options{Options: storagetest.Options(clock.NewFake(now))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { engine.Close() })
	d = &directory.Directory{Table: table.Table{Rows: engine.Rows()}, MaxDIDs: 100, Now: func() time.Time { return now }}
	id = "did:openpayload:" + base58.Encode([]byte("sixteen  letters"))
	public := func(key string) string { return "z" + base58.Encode(keyOf(key).Public().(ed25519.PublicKey)) }
	var methods []string
	for _, key := range []string{"#root", "#plain", "#reader"} {
		methods = append(methods, fmt.Sprintf(`{"id":%q,"type":"Ed25519VerificationKey2020","controller":%q,"publicKeyMultibase":%q}`, key, id, public(key)))
	}
	document := fmt.Appendf(nil, `{"id":%q,"verificationMethod":[%s],"authentication":["#root","#plain"],`+
		`"service":[{"id":"#cache","type":%q,"serviceEndpoint":[%q,%q],"authorization":["#root","#reader"]}]}`,
		id, strings.Join(methods, ","), openpayload.Cache.ServiceType(), here, elsewhere)
	p, err := d.PrepareRegistration(t.Context(), directory.Registration{DID: id, RootKey: public("#root"), Document: document})
	if err != nil {
		t.Fatal(err)
	}
	p.Request.Signature = signature("#root", p.Payload)
	if _, err := d.Register(t.Context(), p.Request, storage.Source{}); err != nil {
		t.Fatal(err)
	}
	return d, id
}

// peers are other relays, which have seen every proof or none.
type peers struct{ haveSeen bool }

func (p peers) Hold(context.Context, string, time.Duration) (bool, error) { return !p.haveSeen, nil }

func TestAProofWorksOnceForItsRelayKeyCallAndTime(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	d, id := registered(t, now)
	at := func(d time.Duration) string { return now.Add(d).Format(time.RFC3339) }
	type attempt struct {
		*Verifier
		Proof
		signed Call
	}
	for _, tt := range []struct {
		name string
		edit func(*attempt)
		want openpayload.Code
	}{
		{"valid", func(*attempt) {}, ""},
		{"five minutes old", func(a *attempt) { a.Timestamp = at(-300 * time.Second) }, ""},
		{"five minutes ahead", func(a *attempt) { a.Timestamp = at(300 * time.Second) }, ""},
		{"older", func(a *attempt) { a.Timestamp = at(-301 * time.Second) }, openpayload.StaleProof},
		{"further ahead", func(a *attempt) { a.Timestamp = at(301 * time.Second) }, openpayload.StaleProof},
		{"before the start", func(a *attempt) { a.Started, a.Timestamp = time.Now(), at(-290*time.Second) }, openpayload.StaleProof},
		{"for another relay", func(a *attempt) { a.Endpoint = elsewhere }, openpayload.NotAuthorized},
		{"for another service", func(a *attempt) { a.Service = "#other" }, openpayload.NotAuthorized},
		{"by a key that may not read", func(a *attempt) { a.Key = "#plain" }, openpayload.NotAuthorized},
		{"by a key that does not authenticate", func(a *attempt) { a.Key = "#reader" }, openpayload.NotAuthorized},
		{"for another operation", func(a *attempt) { a.signed.Operation = "other" }, openpayload.InvalidProof},
		{"for another subject", func(a *attempt) { a.signed.Subject = "other" }, openpayload.InvalidProof},
		{"for another shelf", func(a *attempt) { a.signed.Shelf = openpayload.Archive }, openpayload.InvalidProof},
		{"with a line break", func(a *attempt) { a.Device = "a\nb" }, openpayload.InvalidRequest},
		{"without a nonce", func(a *attempt) { a.Nonce = "" }, openpayload.InvalidRequest},
		{"new to the other relays", func(a *attempt) { a.Peers = peers{} }, ""},
		{"used at another relay", func(a *attempt) { a.Peers = peers{haveSeen: true} }, openpayload.ReplayedProof},
	} {
		t.Run(tt.name, func(t *testing.T) {
			call := Call{Shelf: openpayload.Cache, Operation: "get", Subject: "message"}
			a := attempt{
				&Verifier{Directory: d, IsHere: func(url string) bool { return url == here }, Now: d.Now, Started: time.Now().Add(-time.Hour)},
				Proof{DID: id, Service: "#cache", Endpoint: here, Key: "#root", Timestamp: at(0), Nonce: "0b0c7a52-6c0e-4d0b-9f5e-3a1d2c4b5e6f"},
				call,
			}
			tt.edit(&a)
			a.Signature = signature(a.Key, []byte(strings.Join(a.lines(a.signed), "\n")))
			for i, want := range []openpayload.Code{tt.want, cmp.Or(tt.want, openpayload.ReplayedProof)} {
				if _, err := a.Verify(t.Context(), a.Proof, call); openpayload.CodeOf(err) != want || (err == nil) != (want == "") {
					t.Errorf("use %d: got the code %q (%v), want %q", i+1, openpayload.CodeOf(err), err, want)
				}
			}
		})
	}
}
