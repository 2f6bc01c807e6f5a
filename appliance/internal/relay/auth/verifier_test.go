package auth_test

import (
	"context"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/relay/auth"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
)

// challenges stores challenges in memory.
type challenges struct {
	mu       sync.Mutex // guards the rest
	valid    map[string]bool
	consumed int           // calls of Consume
	limits   []quota.Limit // of the last call of Issue
	err      error         // for every call
}

func (c *challenges) Issue(_ context.Context, challenge string, limits ...quota.Limit) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.valid[challenge] = true
		c.limits = limits
	}
	return c.err
}

func (c *challenges) Consume(_ context.Context, challenge string) (bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.consumed++
	valid := c.valid[challenge]
	delete(c.valid, challenge)
	return valid, c.err
}

// resolver returns doc and err for every DID, and counts its calls.
type resolver struct {
	doc   did.Document
	err   error
	calls atomic.Int32
}

func (r *resolver) Resolve(context.Context, did.ID) (did.Document, error) {
	r.calls.Add(1)
	return r.doc, r.err
}

// vector is a signature made by Node's crypto module, see testdata/node.mjs.
type vector struct {
	PublicKeyJWK did.JWK `json:"publicKeyJwk"`
	Challenge    string  `json:"challenge"`
	Low          string  `json:"low"`  // r and s, with s in the lower half
	High         string  `json:"high"` // the same r, with the curve order minus s
}

//go:embed testdata/node.json
var nodeVectors []byte

func vectors(t testing.TB) []vector {
	t.Helper()
	var all []vector
	if err := json.Unmarshal(nodeVectors, &all); err != nil || len(all) == 0 {
		t.Fatalf("%d vectors, %v", len(all), err)
	}
	return all
}

// newVerifier returns a Verifier for which the challenge of v is valid, and every DID has
// the key of v.
func newVerifier(t testing.TB, v vector) (*auth.Verifier, *challenges, *resolver) {
	c := &challenges{valid: map[string]bool{v.Challenge: true}}
	r := &resolver{doc: did.Document{SigningKey: keyOf(t, v.PublicKeyJWK)}}
	return &auth.Verifier{Challenges: c, Resolver: r}, c, r
}

// verify calls Redeem and then Verify.
func verify(t testing.TB, verifier *auth.Verifier, p auth.Proof) (did.ID, error) {
	t.Helper()
	redeemed, err := verifier.Redeem(t.Context(), p)
	if err != nil {
		t.Fatalf("Redeem: %v", err)
	}
	return verifier.Verify(t.Context(), redeemed)
}

func TestEachChallengeIsNewAndValid(t *testing.T) {
	c := &challenges{valid: map[string]bool{}}
	verifier := &auth.Verifier{Challenges: c}
	for range 100 {
		text, err := verifier.Challenge(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if b, err := base64.RawURLEncoding.DecodeString(text); err != nil || len(b) != 32 {
			t.Fatalf("challenge %q is %d bytes, %v; want 32", text, len(b), err)
		}
	}
	if len(c.valid) != 100 {
		t.Errorf("%d challenges are valid, want 100 different ones", len(c.valid))
	}
}

func TestAChallengeCountsTowardsItsLimits(t *testing.T) {
	c := &challenges{valid: map[string]bool{}}
	verifier := &auth.Verifier{Challenges: c}
	want := []quota.Limit{{Name: "203.0.113.1", Max: 7}, {Name: "onion", Max: 9}}
	if _, err := verifier.Challenge(t.Context(), want...); err != nil || !slices.Equal(c.limits, want) {
		t.Errorf("limits = %v, %v; want %v", c.limits, err, want)
	}
}

func TestChallengeReturnsErrTooManyChallenges(t *testing.T) {
	verifier := &auth.Verifier{Challenges: &challenges{err: storage.ErrTooManyChallenges}}
	if _, err := verifier.Challenge(t.Context()); !errors.Is(err, storage.ErrTooManyChallenges) {
		t.Errorf("error = %v, want ErrTooManyChallenges", err)
	}
}

func TestNodeSignatures(t *testing.T) {
	for _, v := range vectors(t) {
		verifier, _, _ := newVerifier(t, v)
		if id, err := verify(t, verifier, auth.Proof{DID: "did:cid:ann", Challenge: v.Challenge, Signature: v.Low}); id != "did:cid:ann" || err != nil {
			t.Errorf("low-S: %q, %v; want did:cid:ann", id, err)
		}
		verifier, _, _ = newVerifier(t, v)
		if id, err := verify(t, verifier, auth.Proof{DID: "did:cid:ann", Challenge: v.Challenge, Signature: v.High}); id != "" || !errors.Is(err, auth.ErrSignature) {
			t.Errorf("high-S: %q, %v; want ErrSignature", id, err)
		}
	}
}

func TestInvalidSignaturesAreRefused(t *testing.T) {
	const order = "fffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141"
	v := vectors(t)[0]
	zero, r, s := strings.Repeat("0", 64), v.Low[:64], v.Low[64:]
	for _, tt := range []struct {
		name, signature string
		valid           bool
	}{
		{"lower case", v.Low, true},
		{"upper case", strings.ToUpper(v.Low), true},
		{"mixed case", strings.ToUpper(r) + s, true},
		{"empty", "", false},
		{"0x", "0x" + v.Low, false},
		{"0x in 128 characters", "0x" + v.Low[2:], false},
		{"127 digits", v.Low[:127], false},
		{"129 digits", v.Low + "0", false},
		{"a recovery byte", v.Low + "1b", false},
		{"a space", " " + v.Low[1:], false},
		{"a megabyte", strings.Repeat(v.Low, 8192), false},
		{"not hex", "g" + v.Low[1:], false},
		{"base64url", strings.Repeat("A", 86), false},
		{"r is 0", zero + s, false},
		{"s is 0", r + zero, false},
		{"both are 0", zero + zero, false},
		{"r is the order", order + s, false},
		{"s is the order", r + order, false},
		{"all ones", strings.Repeat("f", 128), false},
		{"s and r", s + r, false},
		{"one bit off", v.Low[:127] + string("1032547698badcfe"[strings.IndexByte("0123456789abcdef", v.Low[127])]), false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			verifier, _, _ := newVerifier(t, v)
			_, err := verify(t, verifier, auth.Proof{DID: "did:cid:ann", Challenge: v.Challenge, Signature: tt.signature})
			if errors.Is(err, auth.ErrSignature) == tt.valid || tt.valid && err != nil {
				t.Errorf("error = %v, want valid: %t", err, tt.valid)
			}
		})
	}
}

func TestAProofIsValidOnce(t *testing.T) {
	v := vectors(t)[0]
	verifier, _, _ := newVerifier(t, v)
	var accepted, refused atomic.Int32
	var clients sync.WaitGroup
	for range 32 {
		clients.Go(func() {
			redeemed, err := verifier.Redeem(t.Context(), auth.Proof{DID: "did:cid:ann", Challenge: v.Challenge, Signature: v.Low})
			if err != nil {
				t.Error(err)
				return
			}
			switch _, err := verifier.Verify(t.Context(), redeemed); {
			case err == nil:
				accepted.Add(1)
			case errors.Is(err, auth.ErrChallenge):
				refused.Add(1)
			}
		})
	}
	clients.Wait()
	if accepted.Load() != 1 || refused.Load() != 31 {
		t.Errorf("accepted %d times, refused %d times; want 1 and 31", accepted.Load(), refused.Load())
	}
}

func TestAWrongProofUsesUpItsChallenge(t *testing.T) {
	v := vectors(t)[0]
	for _, tt := range []struct {
		name    string
		proof   auth.Proof
		want    error
		lookups int32
	}{
		{"no DID", auth.Proof{DID: "ann", Challenge: v.Challenge, Signature: v.Low}, did.ErrNotDID, 0},
		{"a DID with a version", auth.Proof{DID: "did:cid:ann?versionSequence=1", Challenge: v.Challenge, Signature: v.Low}, did.ErrNotDID, 0},
		{"a key id", auth.Proof{DID: "did:cid:ann#key-1", Challenge: v.Challenge, Signature: v.Low}, did.ErrNotDID, 0},
		{"no signature", auth.Proof{DID: "did:cid:ann", Challenge: v.Challenge}, auth.ErrSignature, 0},
		{"a wrong signature", auth.Proof{DID: "did:cid:ann", Challenge: v.Challenge, Signature: v.High}, auth.ErrSignature, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			verifier, c, r := newVerifier(t, v)
			if _, err := verify(t, verifier, tt.proof); !errors.Is(err, tt.want) {
				t.Errorf("error = %v, want %v", err, tt.want)
			}
			if c.valid[v.Challenge] {
				t.Error("the challenge is still valid")
			}
			if n := r.calls.Load(); n != tt.lookups {
				t.Errorf("%d lookups, want %d", n, tt.lookups)
			}
		})
	}
}

func TestAnUnknownChallengeIsRefused(t *testing.T) {
	v := vectors(t)[0]
	for _, tt := range []struct {
		name, challenge string
		consumed        int // calls of Consume
	}{
		{"unknown", strings.Repeat("A", 43), 1},
		{"empty", "", 0},
		{"too short", v.Challenge[1:], 0},
		{"padded", v.Challenge + "=", 0},
		{"a megabyte", strings.Repeat("A", 1<<20), 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			verifier, c, r := newVerifier(t, v)
			if _, err := verify(t, verifier, auth.Proof{DID: "did:cid:ann", Challenge: tt.challenge, Signature: v.Low}); !errors.Is(err, auth.ErrChallenge) {
				t.Errorf("error = %v, want ErrChallenge", err)
			}
			if c.consumed != tt.consumed || r.calls.Load() != 0 {
				t.Errorf("%d calls of Consume and %d of Resolve, want %d and 0", c.consumed, r.calls.Load(), tt.consumed)
			}
		})
	}
}

func TestTheSignatureOfAnotherChallengeIsRefused(t *testing.T) {
	all := vectors(t)
	verifier, _, _ := newVerifier(t, all[0])
	if _, err := verify(t, verifier, auth.Proof{DID: "did:cid:ann", Challenge: all[0].Challenge, Signature: all[1].Low}); !errors.Is(err, auth.ErrSignature) {
		t.Errorf("error = %v, want ErrSignature", err)
	}
}

func TestTheZeroRedeemedIsRefused(t *testing.T) {
	verifier, _, _ := newVerifier(t, vectors(t)[0])
	if _, err := verifier.Verify(t.Context(), auth.Redeemed{}); !errors.Is(err, did.ErrNotDID) {
		t.Errorf("error = %v, want ErrNotDID", err)
	}
}

func TestRedeemReturnsTheErrorsOfTheEngine(t *testing.T) {
	v := vectors(t)[0]
	verifier, c, _ := newVerifier(t, v)
	c.err = storage.ErrClosed
	if _, err := verifier.Redeem(t.Context(), auth.Proof{DID: "did:cid:ann", Challenge: v.Challenge, Signature: v.Low}); !errors.Is(err, storage.ErrClosed) {
		t.Errorf("error = %v, want ErrClosed", err)
	}
}

func TestErrorsOfTheResolver(t *testing.T) {
	v := vectors(t)[0]
	for _, tt := range []struct {
		name      string
		doc       did.Document
		err, want error
		signature bool // whether Verify returns ErrSignature
	}{
		{"the DID does not exist", did.Document{}, resolve.ErrNotFound, resolve.ErrNotFound, true},
		{"the DID has no usable key", did.Document{}, did.ErrNoKey, did.ErrNoKey, true},
		{"the document has no key", did.Document{}, nil, did.ErrNoKey, true},
		{"the resolver is unreachable", did.Document{}, resolve.ErrUnreachable, resolve.ErrUnreachable, false},
		{"the request was cancelled", did.Document{}, context.Canceled, context.Canceled, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			verifier, _, r := newVerifier(t, v)
			r.doc, r.err = tt.doc, tt.err
			_, err := verify(t, verifier, auth.Proof{DID: "did:cid:ann", Challenge: v.Challenge, Signature: v.Low})
			if !errors.Is(err, tt.want) || errors.Is(err, auth.ErrSignature) != tt.signature {
				t.Errorf("error = %v, want %v, with ErrSignature: %t", err, tt.want, tt.signature)
			}
		})
	}
}

func FuzzVerify(f *testing.F) {
	v := vectors(f)[0]
	for _, id := range []string{"did:cid:ann", "did:cid:ann#key-1", ""} {
		for _, challenge := range []string{v.Challenge, "", v.Challenge + "="} {
			for _, signature := range []string{v.Low, v.High, strings.ToUpper(v.Low), "0x" + v.Low, ""} {
				f.Add(id, challenge, signature)
			}
		}
	}
	f.Fuzz(func(t *testing.T, id, challenge, signature string) {
		verifier, _, _ := newVerifier(t, v)
		got, err := verify(t, verifier, auth.Proof{DID: id, Challenge: challenge, Signature: signature})
		if err == nil && (string(got) != id || challenge != v.Challenge || !strings.EqualFold(signature, v.Low)) {
			t.Errorf("Verify(%q, %q, %q) = %q", id, challenge, signature, got)
		}
	})
}

// refresher is a resolver with a cache: Refresh returns newer.
type refresher struct {
	resolver
	newer     resolver
	refreshes int
}

func (r *refresher) Refresh(ctx context.Context, id did.ID, since time.Time) (did.Document, error) {
	r.refreshes++
	if time.Since(since) > time.Minute {
		return did.Document{}, errors.New("since is not the start of the verification")
	}
	return r.newer.Resolve(ctx, id)
}

func TestACachedKeyIsLookedUpAgainBeforeASignatureIsRefused(t *testing.T) {
	v := vectors(t)[0]
	right := resolver{doc: did.Document{SigningKey: keyOf(t, v.PublicKeyJWK)}}
	wrong := resolver{doc: did.Document{SigningKey: did.Key{Curve: did.Ed25519, Point: "another"}}}
	missing, keyless := resolver{err: resolve.ErrNotFound}, resolver{err: did.ErrNoKey}
	unreachable := resolver{err: resolve.ErrUnreachable}
	for _, tt := range []struct {
		name          string
		cached, newer *resolver
		want          error
		refreshes     int
	}{
		{"the key is unchanged", &right, &wrong, nil, 0},
		{"the key was replaced", &wrong, &right, nil, 1},
		{"the DID was created", &missing, &right, nil, 1},
		{"the DID was given a key", &keyless, &right, nil, 1},
		{"the signature is forged", &wrong, &wrong, auth.ErrSignature, 1},
		{"the DID was deactivated", &wrong, &missing, auth.ErrSignature, 1},
		{"the resolver is unreachable now", &wrong, &unreachable, resolve.ErrUnreachable, 1},
		{"the resolver was unreachable", &unreachable, &right, resolve.ErrUnreachable, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := &refresher{}
			r.doc, r.err = tt.cached.doc, tt.cached.err
			r.newer.doc, r.newer.err = tt.newer.doc, tt.newer.err
			verifier := &auth.Verifier{Challenges: &challenges{valid: map[string]bool{v.Challenge: true}}, Resolver: r}
			id, err := verify(t, verifier, auth.Proof{DID: "did:cid:ann", Challenge: v.Challenge, Signature: v.Low})
			if !errors.Is(err, tt.want) || (id == "did:cid:ann") != (tt.want == nil) || r.refreshes != tt.refreshes {
				t.Errorf("%q, %v after %d refreshes; want %v after %d", id, err, r.refreshes, tt.want, tt.refreshes)
			}
			if errors.Is(err, auth.ErrSignature) && errors.Is(err, resolve.ErrUnreachable) {
				t.Errorf("error = %v, want one of the two", err)
			}
		})
	}
}
