package auth_test

import (
	"encoding/base64"
	"errors"
	"testing"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/relay/auth"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

const here = "https://relay.example/didcomm"

// newKeyVerifier returns a Verifier that resolves did:key and has the audience here.
func newKeyVerifier() (*auth.Verifier, *challenges) {
	c := &challenges{valid: map[string]bool{}}
	return &auth.Verifier{Challenges: c, Resolver: resolve.Key{}, Audience: here}, c
}

func newIdentity(t testing.TB) *identity.Identity {
	t.Helper()
	id, err := identity.New()
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// proof returns a proof for the DID of signer, with a signature of text.
func proof(signer *identity.Identity, challenge, text, audience string) auth.Proof {
	return auth.Proof{DID: string(signer.DID()), Challenge: challenge, Signature: signer.Sign(text), Audience: audience}
}

func TestABoundChallengeIsValidForOneDID(t *testing.T) {
	verifier, c := newKeyVerifier()
	ann, eve := newIdentity(t), newIdentity(t)
	for range 2 {
		challenge, err := verifier.BoundChallenge(t.Context(), ann.DID())
		if err != nil {
			t.Fatal(err)
		}
		if b, err := base64.RawURLEncoding.DecodeString(challenge); err != nil || len(b) != 64 {
			t.Fatalf("challenge %q is %d bytes, %v; want 64", challenge, len(b), err)
		}
		if id, err := verify(t, verifier, proof(ann, challenge, challenge, "")); id != ann.DID() || err != nil {
			t.Errorf("for its DID: %q, %v", id, err)
		}
		challenge, err = verifier.BoundChallenge(t.Context(), ann.DID())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := verify(t, verifier, proof(eve, challenge, challenge, "")); !errors.Is(err, auth.ErrChallenge) {
			t.Errorf("for another DID: %v, want %v", err, auth.ErrChallenge)
		}
		if _, err := verify(t, verifier, proof(ann, challenge, challenge, "")); !errors.Is(err, auth.ErrChallenge) {
			t.Errorf("for its DID, after another: %v, want %v", err, auth.ErrChallenge)
		}
	}
	if len(c.valid) != 0 {
		t.Errorf("%d challenges are still valid", len(c.valid))
	}
}

func TestNextChallengeIsBoundIfTheLastOneWas(t *testing.T) {
	verifier, c := newKeyVerifier()
	ann, eve := newIdentity(t), newIdentity(t)
	plain, err := verifier.Challenge(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	bound, err := verifier.BoundChallenge(t.Context(), ann.DID())
	if err != nil {
		t.Fatal(err)
	}
	next := func(challenge string) string {
		t.Helper()
		redeemed, err := verifier.Redeem(t.Context(), proof(ann, challenge, challenge, ""))
		if err != nil {
			t.Fatal(err)
		}
		owner, err := verifier.Verify(t.Context(), redeemed)
		if err != nil {
			t.Fatal(err)
		}
		limit := quota.Limit{Name: "203.0.113.1", Max: 7}
		issued, err := verifier.NextChallenge(t.Context(), redeemed, owner, limit)
		if err != nil || len(c.limits) != 1 || c.limits[0] != limit {
			t.Fatalf("NextChallenge = %v; it counts towards %v", err, c.limits)
		}
		return issued
	}
	plain, bound = next(plain), next(next(bound))
	if _, err := verify(t, verifier, proof(eve, plain, plain, "")); err != nil {
		t.Errorf("after a plain one: %v", err)
	}
	if _, err := verify(t, verifier, proof(eve, bound, bound, "")); !errors.Is(err, auth.ErrChallenge) {
		t.Errorf("after a bound one, for another DID: %v, want %v", err, auth.ErrChallenge)
	}
}

func TestAProofIsValidOnlyForItsAudience(t *testing.T) {
	text := func(audience, challenge string) string { return "holdmail pickup\n" + audience + "\n" + challenge }
	const there = "https://other.example/didcomm"
	for _, tt := range []struct {
		name, signedFor, audience, relay string
		want                             error
	}{
		{"for this relay", here, here, here, nil},
		{"for another relay", there, there, here, auth.ErrAudience},
		{"for another relay, forwarded with this audience", there, here, here, auth.ErrSignature},
		{"for another relay, forwarded without an audience", there, "", here, auth.ErrSignature},
		{"for this relay, with another audience", here, there, here, auth.ErrAudience},
		{"for this relay, with a slash", here + "/", here + "/", here, auth.ErrAudience},
		{"for this relay, to one without a public name", here, here, "", auth.ErrAudience},
		{"for a relay without a public name", policy.Here, policy.Here, "", nil},
		{"for a relay without a public name, to this one", policy.Here, policy.Here, here, auth.ErrAudience},
	} {
		t.Run(tt.name, func(t *testing.T) {
			verifier, _ := newKeyVerifier()
			verifier.Audience = tt.relay
			ann := newIdentity(t)
			challenge, err := verifier.Challenge(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			_, err = verify(t, verifier, proof(ann, challenge, text(tt.signedFor, challenge), tt.audience))
			if !errors.Is(err, tt.want) {
				t.Errorf("Verify = %v, want %v", err, tt.want)
			}
		})
	}
}

// Any relay can obtain a signature over only a challenge, so it must not prove an
// audience.
func TestASignatureOfOnlyTheChallengeHasNoAudience(t *testing.T) {
	verifier, _ := newKeyVerifier()
	ann := newIdentity(t)
	challenge, err := verifier.BoundChallenge(t.Context(), ann.DID())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := verify(t, verifier, proof(ann, challenge, challenge, here)); !errors.Is(err, auth.ErrSignature) {
		t.Errorf("with an audience: %v, want %v", err, auth.ErrSignature)
	}
}
