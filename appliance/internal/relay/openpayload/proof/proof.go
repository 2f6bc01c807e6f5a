// Package proof checks whether a client may read the cache or the archive of a DID.
//
// It reads the document of the DID for each proof, so a key that is removed is refused at once. It knows neither
// messages nor HTTP.
package proof

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
)

// window is how far the clock of a client may differ from ours.
const window = 5 * time.Minute

// Proof is what a client sends with each call.
type Proof struct {
	DID       string `json:"did"`
	Device    string `json:"device_id"` // may be ""
	Service   string `json:"service_id"`
	Endpoint  string `json:"cache_endpoint"`
	Key       string `json:"key_id"`
	Timestamp string `json:"timestamp"`
	Nonce     string `json:"nonce"`
	Signature string `json:"signature_b64"`
}

// Call is what a proof is for.
type Call struct {
	Shelf              openpayload.Shelf
	Operation, Subject string
}

// lines returns the ten lines that the client has signed.
func (p Proof) lines(c Call) []string {
	return []string{
		"openpayload:" + string(c.Shelf) + ":retrieval-proof:v1",
		"operation=" + c.Operation,
		"did=" + p.DID,
		"device_id=" + p.Device,
		"service_id=" + p.Service,
		"cache_endpoint=" + p.Endpoint,
		"key_id=" + p.Key,
		"timestamp=" + p.Timestamp,
		"nonce=" + p.Nonce,
		"subject=" + c.Subject,
	}
}

// Peers are the other relays that have the same store.
type Peers interface {
	// Hold reports whether no other relay has taken a lock within d.
	Hold(ctx context.Context, lock string, d time.Duration) (bool, error)
}

// Verifier checks proofs. It is safe for concurrent use, and must not be copied.
type Verifier struct {
	Directory *directory.Directory
	IsHere    func(url string) bool // reports whether a URL is one of this relay
	Now       func() time.Time
	Started   time.Time // of this process, with a monotonic reading
	Peers     Peers     // nil if there can be none
	// HasUnlisted, if not nil, reports whether a shelf has messages although the document may not name it at this relay,
	// as after a failed route. The keys for such a shelf elsewhere then read this one too.
	HasUnlisted func(ctx context.Context, box string, shelf openpayload.Shelf) (bool, error)

	seen memory
}

// Verify returns the record of the DID if the proof is valid for a call, which it is only once. Otherwise the error is
// an *openpayload.Refusal, or an error of the store.
func (v *Verifier) Verify(ctx context.Context, p Proof, c Call) (*directory.Record, error) {
	p.Endpoint = strings.TrimRight(p.Endpoint, "/")
	lines := p.lines(c)
	made, err := time.Parse(time.RFC3339, p.Timestamp)
	hasControl := func(line string) bool { return strings.ContainsFunc(line, unicode.IsControl) }
	if err != nil || !openpayload.IsUUID(strings.ToLower(p.Nonce)) || slices.ContainsFunc(lines, hasControl) {
		return nil, openpayload.InvalidRequest.Errorf("the proof needs a timestamp and a UUID as its nonce, and may have no control characters")
	}
	if err := v.checkTime(made); err != nil {
		return nil, err
	}
	owner, err := v.Directory.Active(ctx, p.DID)
	if err != nil {
		return nil, err
	}
	key, err := v.authorizedKey(ctx, owner, p, c.Shelf)
	if err != nil {
		return nil, err
	}
	if !directory.Signed(strings.Join(lines, "\n")).By(key, p.Signature) {
		return nil, openpayload.InvalidProof.Errorf("the signature is not valid for this call")
	}
	if err := owner.CheckDevice(p.Device); err != nil {
		return nil, err
	}
	return owner, v.spend(ctx, p, made)
}

// checkTime also refuses proofs from before the start, which the last process may have seen. Writing each nonce to the
// disk would wear out an SD card, and could fail when an acknowledgement must work.
func (v *Verifier) checkTime(made time.Time) error {
	now := v.Now()
	switch {
	case now.Sub(made).Abs() > window:
		return openpayload.StaleProof.Errorf("the time of the proof differs from that of the relay by more than five minutes")
	case v.Peers == nil && made.Unix() < now.Add(-time.Since(v.Started)).Unix():
		return openpayload.StaleProof.Errorf("the time of the proof is before the start of the relay: try again, or set your clock")
	}
	return nil
}

// authorizedKey returns the key of a proof, if the document lets it read the shelf at this relay.
func (v *Verifier) authorizedKey(ctx context.Context, owner *directory.Record, p Proof, shelf openpayload.Shelf) (key string, err error) {
	if !v.IsHere(p.Endpoint) {
		return "", openpayload.NotAuthorized.Errorf("the endpoint in the proof is not the public URL of this relay")
	}
	d := owner.Document
	ofShelf := func(s directory.Service) bool { return s.Type == shelf.ServiceType() }
	hasKey := func(s directory.Service) bool {
		if shelf == openpayload.Archive && len(s.Authorization) == 0 { // the tools name keys for caches only
			s.Authorization = d.Authentication
		}
		return ofShelf(s) && d.Lists(s.Authorization, p.Key)
	}
	allowed := slices.ContainsFunc(d.Services, func(s directory.Service) bool {
		return hasKey(s) && d.Expand(s.ID) == d.Expand(p.Service) && slices.Contains(s.URLs(), p.Endpoint)
	})
	if !allowed && v.HasUnlisted != nil && (slices.ContainsFunc(d.Services, hasKey) || !slices.ContainsFunc(d.Services, ofShelf)) {
		if allowed, err = v.HasUnlisted(ctx, owner.Box, shelf); err != nil {
			return "", err
		}
	}
	authenticates := len(d.Authentication) == 0 || d.Lists(d.Authentication, p.Key)
	key = d.SigningKey(p.Key)
	if key == "" || !authenticates || !allowed {
		return "", openpayload.NotAuthorized.Errorf("the document of the DID does not let this key read this %s", shelf)
	}
	return key, nil
}

// spend returns an error if the nonce of a proof was used before, here or at another relay with the same store.
func (v *Verifier) spend(ctx context.Context, p Proof, made time.Time) (err error) {
	n := digestOf(p.DID + "\n" + p.Key + "\n" + p.Nonce)
	fresh := v.seen.add(use{nonce: n, owner: digestOf(p.DID), made: made.Unix()}, v.Now().Add(-window).Unix())
	if fresh && v.Peers != nil {
		fresh, err = v.Peers.Hold(ctx, fmt.Sprintf("proof %x", n), 2*window)
	}
	if !fresh && err == nil {
		err = openpayload.ReplayedProof.Errorf("this proof was used before")
	}
	return err
}
