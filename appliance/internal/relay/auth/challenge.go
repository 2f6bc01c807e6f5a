package auth

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// nonce is the random part of a challenge.
type nonce [32]byte

// A plain challenge is a nonce and valid for every DID. A bound challenge is valid for
// one DID: the nonce is followed by a hash of the nonce and the canonical form of that
// DID. The text itself shows what the challenge is valid for, so the storage engine need
// not record it.
const boundLength = len(nonce{}) + sha256.Size

func newNonce() (n nonce) {
	rand.Read(n[:]) // never fails
	return n
}

func (n nonce) plain() string { return base64.RawURLEncoding.EncodeToString(n[:]) }

func (n nonce) bound(id did.ID) string {
	hash := sha256.Sum256(append(n[:], id.Canonical()...))
	return base64.RawURLEncoding.EncodeToString(append(n[:], hash[:]...))
}

// isBound reports whether a challenge of this relay is valid for one DID only.
func isBound(challenge string) bool {
	return len(challenge) == base64.RawURLEncoding.EncodedLen(boundLength)
}

// hasChallengeLength reports whether text has the length of a plain or a bound challenge.
func hasChallengeLength(text string) bool {
	return isBound(text) || len(text) == base64.RawURLEncoding.EncodedLen(len(nonce{}))
}

// isValidFor reports whether a challenge of this relay may be used with id.
func isValidFor(challenge string, id did.ID) bool {
	if !isBound(challenge) {
		return true
	}
	var n nonce
	b, err := base64.RawURLEncoding.DecodeString(challenge)
	return err == nil && copy(n[:], b) == len(n) && n.bound(id) == challenge
}

// Challenge issues a challenge that is valid for every DID: 32 random bytes in base64url
// without padding. It counts towards each of the limits. Challenge returns the errors of
// Challenges.Issue.
func (v *Verifier) Challenge(ctx context.Context, limits ...quota.Limit) (string, error) {
	return v.issue(ctx, newNonce().plain(), limits)
}

// BoundChallenge is like Challenge, but the challenge is valid for id only, and has 64
// bytes. A proof with another DID uses it up and is refused.
func (v *Verifier) BoundChallenge(ctx context.Context, id did.ID, limits ...quota.Limit) (string, error) {
	return v.issue(ctx, newNonce().bound(id), limits)
}

// NextChallenge issues the challenge for the next call of a client that has proved to be
// owner. It is bound to owner if the challenge of the last proof was bound.
func (v *Verifier) NextChallenge(ctx context.Context, last Redeemed, owner did.ID, limits ...quota.Limit) (string, error) {
	if isBound(last.proof.Challenge) {
		return v.BoundChallenge(ctx, owner, limits...)
	}
	return v.Challenge(ctx, limits...)
}

func (v *Verifier) issue(ctx context.Context, challenge string, limits []quota.Limit) (string, error) {
	if err := v.Challenges.Issue(ctx, challenge, limits...); err != nil {
		return "", fmt.Errorf("issuing a challenge: %w", err)
	}
	return challenge, nil
}
