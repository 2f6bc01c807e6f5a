// Package auth verifies that a client controls a DID. It issues challenges, and checks the
// signatures that clients make over them.
//
// It does not depend on HTTP, and does not know what the DID gives access to.
package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// The texts of ErrChallenge and ErrSignature are the same as in the reference relay, because
// clients compare them.
var (
	// ErrChallenge means that the challenge is unknown, expired or already used, or that
	// it was issued for another DID.
	ErrChallenge = errors.New("invalid or expired challenge")
	// ErrAudience means that the proof was made for another relay.
	ErrAudience = errors.New("proof is meant for another relay")
	// ErrSignature means that the signature does not prove control of the DID. This
	// includes a DID that does not exist or lacks a usable signing key.
	ErrSignature = errors.New(verdict.BadSignature)
)

// Challenges is the part of a storage engine that stores challenges.
type Challenges interface {
	// Issue stores a challenge until it is consumed or expires. The challenge counts
	// towards each of the limits. If one of them or the cap on all challenges is reached,
	// Issue returns storage.ErrTooManyChallenges.
	Issue(ctx context.Context, challenge string, limits ...quota.Limit) error

	// Consume deletes a challenge and reports whether it was valid. For each challenge,
	// it reports true at most once, even after a restart.
	Consume(ctx context.Context, challenge string) (valid bool, err error)
}

// Verifier issues challenges and verifies proofs. It is safe for concurrent use.
type Verifier struct {
	Challenges Challenges
	Resolver   resolve.Resolver
	// Audience is the public name of this relay, or "". A proof with an audience must
	// have this one. A relay without a name accepts policy.Here, which clients sign only
	// for a relay on their own machine.
	Audience string
	// MainAudience, if not "", is accepted too. It is the relay's main name, where Audience is a further one.
	MainAudience string
}

// Redeem uses up the challenge of a proof, whether or not the proof is correct: otherwise
// a client could try any number of signatures with one challenge. It returns an error
// only if the storage engine fails. An invalid challenge is reported by Verify.
func (v *Verifier) Redeem(ctx context.Context, p Proof) (Redeemed, error) {
	// A text of another length cannot be a challenge of this relay, so the engine need
	// not look for it.
	if !hasChallengeLength(p.Challenge) {
		return Redeemed{proof: p}, nil
	}
	valid, err := v.Challenges.Consume(ctx, p.Challenge)
	if err != nil {
		return Redeemed{}, fmt.Errorf("redeeming a challenge: %w", err)
	}
	return Redeemed{proof: p, valid: valid}, nil
}

// Verify returns the DID that the client controls, in the form that names its mailbox. It
// may be called again to find out whether the client still controls it.
//
// It checks in this order and returns did.ErrNotDID if the proof does not name a bare
// DID, ErrChallenge, ErrAudience, resolve.ErrUnreachable if the DID's key cannot be
// looked up at the moment, and ErrSignature.
func (v *Verifier) Verify(ctx context.Context, r Redeemed) (did.ID, error) {
	id, err := did.Parse(r.proof.DID)
	if err != nil {
		return "", err
	}
	if !r.valid || !isValidFor(r.proof.Challenge, id) {
		return "", ErrChallenge
	}
	if r.proof.Audience != "" && r.proof.Audience != cmp.Or(v.Audience, policy.Here) && r.proof.Audience != v.MainAudience {
		return "", ErrAudience
	}
	// Parse the signature before the lookup: a malformed one must not cause network
	// requests.
	signature, err := parseSignature(r.proof.Signature)
	if err != nil {
		return "", err
	}
	if err := v.verifySignature(ctx, id, signature, r.proof.signedText()); err != nil {
		return "", err
	}
	return id.Canonical(), nil
}

// verifySignature verifies a signature of text with the key of id. If a cached key does not
// verify it, the owner may have changed the key, and verifySignature looks it up again.
func (v *Verifier) verifySignature(ctx context.Context, id did.ID, s signature, text string) error {
	start := time.Now()
	doc, err := v.Resolver.Resolve(ctx, id)
	refused := s.verifyWith(doc, err, text)
	cache, ok := v.Resolver.(resolve.Refresher)
	if !ok || !errors.Is(refused, ErrSignature) {
		return refused
	}
	newer, err := cache.Refresh(ctx, id, start)
	if err == nil && newer == doc {
		return refused
	}
	return s.verifyWith(newer, err, text)
}

// verifyWith verifies a signature of text with the result of a lookup. A DID that does not
// exist or has no usable key gives ErrSignature.
func (s signature) verifyWith(doc did.Document, err error, text string) error {
	if errors.Is(err, resolve.ErrNotFound) || errors.Is(err, did.ErrNoKey) {
		return fmt.Errorf("%w: %w", ErrSignature, err)
	}
	if err != nil {
		return err
	}
	return s.verify(text, doc.SigningKey)
}

// Proof is what a client sends to prove that it controls a DID.
type Proof struct {
	DID       string
	Challenge string // issued by this relay
	Signature string // 128 hex digits
	// Audience is the public name of the relay that the proof is for. If it is empty, the
	// signature covers only the challenge.
	Audience string
}

// signedText returns the text that the signature covers. With an audience it has line
// breaks, so it can never be mistaken for a challenge.
func (p Proof) signedText() string {
	if p.Audience == "" {
		return p.Challenge
	}
	return "holdmail pickup\n" + p.Audience + "\n" + p.Challenge
}

// Redeemed is a Proof after its challenge was used up. Only Verifier.Redeem returns one,
// so a proof cannot be verified before its challenge is used up.
type Redeemed struct {
	proof Proof
	valid bool // the challenge was valid
}

// SignedWith reports whether the proof has a signature by key. It checks neither the challenge nor the
// audience, so it proves something only after Verifier.Verify has returned ErrSignature.
func (r Redeemed) SignedWith(key did.Key) bool {
	s, err := parseSignature(r.proof.Signature)
	return err == nil && s.verify(r.proof.signedText(), key) == nil
}
