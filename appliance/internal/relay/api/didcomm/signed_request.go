package didcomm

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"errors"
	"net/http"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/posting"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/auth"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/storage"
)

// signedRequestLimit is the maximum body of a fetch or remove, in bytes.
const signedRequestLimit = 2 << 20

// ruleMemory is the memory that an item of a list in a policy may need, in bytes. The largest is a rule,
// which may be "{}" in JSON.
const ruleMemory = 1 << 10

// allRulesMemory is the memory that all items of the lists in a policy may need, in bytes. Package policy
// counts the items before it decodes them, and few of them can be rules.
const allRulesMemory = 1 << 20

// idLength is the length of a message id, a UUID, in bytes.
const idLength = 36

// signedRequest is the body of a call that needs a proof: a fetch, a remove, a delivery or a
// notify. Its values are not decoded, refer to the memory of the body, and are nil if
// they are missing.
type signedRequest struct {
	proof              auth.Proof // set by parseProof
	did, challenge     jsontext.Value
	signature          jsontext.Value
	audience, next     jsontext.Value
	archive            jsontext.Value // a fetch and a remove read it
	ids, discard       jsontext.Value // a remove reads them
	discardBefore      jsontext.Value // a remove reads it
	wait, limit, after jsontext.Value // a fetch reads them
	peek, idsOnly      jsontext.Value // a fetch reads them
	maxBytes           jsontext.Value // a fetch reads it
	losses             jsontext.Value // a fetch and a report read it
	bystander          jsontext.Value // a fetch reads it
	saved, rawParts    jsontext.Value // a fetch reads them
	endpoint, message  jsontext.Value // a delivery reads them
	url, code          jsontext.Value // a notify reads them
	policy             jsontext.Value // a change of a delivery policy reads it and the rest
	constraints        jsontext.Value
	revision           jsontext.Value
}

// readSigned reads a signedRequest of at most limit bytes and uses up its challenge
// before it looks at anything else: a wrong proof must cost a challenge, or a client
// could try many signatures with one. A body without a complete proof does not use up a
// challenge.
func (a *API) readSigned(r *http.Request, limit int64) (signedRequest, auth.Redeemed, error) {
	body, err := api.Body(r, limit)
	if err != nil {
		return signedRequest{}, auth.Redeemed{}, err
	}
	s, err := parseSigned(body)
	if err != nil {
		return signedRequest{}, auth.Redeemed{}, err
	}
	if err := request.Of(r).Memory.Reserve(s.decodedSize()); err != nil {
		return signedRequest{}, auth.Redeemed{}, err
	}
	if err := s.parseProof(); err != nil {
		return signedRequest{}, auth.Redeemed{}, err
	}
	redeemed, err := a.Verifier.Redeem(r.Context(), s.proof)
	if err != nil {
		return signedRequest{}, auth.Redeemed{}, err
	}
	if s.audience != nil && s.proof.Audience == "" {
		return signedRequest{}, auth.Redeemed{}, badRequest("audience must be a string that is not empty")
	}
	return s, redeemed, nil
}

// servedOwner returns the owner that has made a proof. If this relay has a list of owners, the owner must be on
// it. The proof is verified first, so that strangers cannot find out which DIDs are on the list.
func (a *API) servedOwner(ctx context.Context, proof auth.Redeemed) (did.ID, error) {
	owner, err := a.Verifier.Verify(ctx, proof)
	if err != nil {
		return "", err
	}
	return owner, a.checkServed(owner)
}

// checkServed returns an error if this relay has a list of owners, and the owner is not on it.
func (a *API) checkServed(owner did.ID) error {
	if a.Serves != nil && !a.Serves(owner) {
		return &api.Error{Status: http.StatusForbidden, Message: posting.NotServed}
	}
	return nil
}

// parseSigned finds the members of a body, without regard to its Content-Type.
func parseSigned(body []byte) (s signedRequest, err error) {
	members := map[string]*jsontext.Value{
		"did": &s.did, "challenge": &s.challenge, "signature": &s.signature,
		"audience": &s.audience, "next": &s.next,
		"archive": &s.archive, "ids": &s.ids, "discard": &s.discard, "discardBefore": &s.discardBefore,
		"wait": &s.wait, "limit": &s.limit, "after": &s.after, "losses": &s.losses, "peek": &s.peek, "idsOnly": &s.idsOnly, "maxBytes": &s.maxBytes,
		"endpoint": &s.endpoint, "message": &s.message,
		"url": &s.url, "code": &s.code, "saved": &s.saved, "rawParts": &s.rawParts, "bystander": &s.bystander,
		"policy": &s.policy, "constraints": &s.constraints, "revision": &s.revision,
	}
	err = api.Object(body, func(name string, value jsontext.Value) {
		if member := members[name]; member != nil {
			*member = value
		}
	})
	return s, err
}

// decodedSize returns the maximum memory of the decoded values, in bytes. The message is
// not included, because it is decoded in place.
func (s signedRequest) decodedSize() int64 {
	ids := 2*len(s.ids) + 3*len(s.saved) // the texts, and a slice or a map of them
	items := bytes.Count(s.policy, []byte(",")) + bytes.Count(s.constraints, []byte(","))
	rules := ruleMemory*min(items, allRulesMemory/ruleMemory) + 2*(len(s.policy)+len(s.constraints)) // parsed, and as it is stored
	return int64(len(s.did) + len(s.challenge) + len(s.signature) + len(s.audience) + len(s.after) + len(s.discardBefore) + len(s.endpoint) + len(s.url) + len(s.code) + ids + rules)
}

// parseProof decodes the proof. It returns an error with status 400 if one of its members
// is missing, which includes an empty string and any other type.
func (s *signedRequest) parseProof() error {
	s.proof.DID, _ = api.String(s.did)
	s.proof.Challenge, _ = api.String(s.challenge)
	s.proof.Signature, _ = api.String(s.signature)
	if s.proof.DID == "" || s.proof.Challenge == "" || s.proof.Signature == "" {
		return badRequest("did, challenge and signature are required")
	}
	s.proof.Audience, _ = api.String(s.audience)
	return nil
}

// errNoAudience returns the response to a plain proof, in a call that accepts only proofs for this relay.
func (a *API) errNoAudience() error {
	if a.Endpoint == "" {
		return badRequest("this relay has no public name, which the proof must contain: set HOLDMAIL_PUBLIC_URL")
	}
	return badRequest("audience is required, with a signature for this relay")
}

// wantsNext reports whether the client requests a challenge for its next call.
func (s signedRequest) wantsNext() (bool, error) { return parseBool(s.next, "next") }

// wantsArchive reports whether the client means its archive, not its mailbox.
func (s signedRequest) wantsArchive() (bool, error) { return parseBool(s.archive, "archive") }

// parseBool returns the value of a member that is true or false. Without a value it returns false.
func parseBool(value jsontext.Value, name string) (bool, error) {
	if value == nil {
		return false, nil
	}
	b, ok := api.Bool(value)
	if !ok {
		return false, badRequest(name + " must be true or false")
	}
	return b, nil
}

// messageIDs returns the ids of a remove. It leaves out everything that is not a string
// with the length of an id: it identifies no message, and a body full of empty strings
// would need many times its size in memory.
func (s signedRequest) messageIDs() ([]string, error) {
	var ids []string
	ok := api.Items(s.ids, func(item jsontext.Value) {
		if id, _ := api.String(item); len(id) == idLength {
			ids = append(ids, id)
		}
	})
	if !ok {
		return nil, badRequest("ids array is required")
	}
	return ids, nil
}

// challenge issues a challenge. For a HEAD request it only sends the headers, because the
// client could not receive a challenge.
func (a *API) challenge(w http.ResponseWriter, r *http.Request) error {
	w.Header().Set("Cache-Control", "no-store")
	id, bound, err := boundDID(r)
	if err != nil {
		return err
	}
	if r.Method == http.MethodHead {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusOK)
		return nil
	}
	var response struct {
		Challenge string `json:"challenge"`
		Audience  string `json:"audience,omitempty"`
		Further   string `json:"furtherAudience,omitempty"`
	}
	if bound {
		response.Audience, response.Further = a.Endpoint, a.FurtherEndpoint
		response.Challenge, err = a.Verifier.BoundChallenge(r.Context(), id, limits(a.ChallengeLimits, r)...)
	} else {
		response.Challenge, err = a.Verifier.Challenge(r.Context(), limits(a.ChallengeLimits, r)...)
	}
	if err != nil {
		return err
	}
	return api.JSON(w, http.StatusOK, response)
}

// boundDID returns the DID in the query, for which a bound challenge is requested.
// Without one, bound is false.
func boundDID(r *http.Request) (id did.ID, bound bool, err error) {
	values, bound := r.URL.Query()["did"]
	if !bound {
		return "", false, nil
	}
	if len(values) > 1 {
		return "", false, badRequest("did may be there once")
	}
	id, err = did.Parse(values[0])
	return id, true, err
}

// nextChallenge returns a function that issues the challenge for the client's next call.
// The function returns "" if the client did not request one, or if issuing it fails: the
// call itself has succeeded, and the client can still request a challenge separately.
func (a *API) nextChallenge(r *http.Request, requested bool, last auth.Redeemed, owner did.ID) func() string {
	return func() string {
		if !requested {
			return ""
		}
		challenge, err := a.Verifier.NextChallenge(r.Context(), last, owner, limits(a.ChallengeLimits, r)...)
		if err != nil {
			return ""
		}
		return challenge
	}
}

// selftestHeader marks the calls of a self-test.
const selftestHeader = "Holdmail-Selftest"

// withSelftest returns a handler in which a self-test leaves no trace: its identity is not remembered as an
// owner, and the errors that it causes on purpose do not count as refusals.
//
// Anybody can set the header. It therefore hides no error that costs an owner mail, and no line of the log.
func withSelftest(h api.Handler) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if r.Header.Get(selftestHeader) == "" {
			return h(w, r)
		}
		err := h(w, r.WithContext(storage.AsSelftest(r.Context())))
		if errors.Is(err, auth.ErrChallenge) || errors.Is(err, auth.ErrSignature) || errors.Is(err, mailbox.ErrNotKept) {
			info := request.Of(r)
			info.Refusals, info.Traffic = nil, nil
		}
		return err
	}
}
