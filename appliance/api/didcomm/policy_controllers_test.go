package didcomm_test

import (
	"context"
	"crypto/ed25519"
	"encoding/hex"
	"net/http"
	"testing"

	"github.com/holdmail/holdmail/appliance/auth"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/policy"
)

// signatureKeeper is a verifier whose redeemed proofs can be checked against a key.
type signatureKeeper struct{ *verifier }

func (v signatureKeeper) Redeem(ctx context.Context, p auth.Proof) (auth.Redeemed, error) {
	v.redeemed = append(v.redeemed, p)
	return new(auth.Verifier).Redeem(ctx, p) // it looks up no challenge of this length
}

func TestAControllerKeySignsOnlyForThePersonaOfItsOperator(t *testing.T) {
	public, controller, _ := ed25519.GenerateKey(nil)
	_, stranger, _ := ed25519.GenerateKey(nil)
	for _, tt := range []struct {
		name, path, claimed, challenge string
		key                            ed25519.PrivateKey
		want                           int
	}{
		{"the persona of its operator", workPolicy, ann, "valid", controller, http.StatusOK},
		{"another DID", workPolicy, "did:cid:bob", "valid", controller, http.StatusUnauthorized},
		{"another persona", "/delivery-policies/personas/home", ann, "valid", controller, http.StatusUnauthorized},
		{"the operator's own policy", didPolicy, ann, "valid", controller, http.StatusUnauthorized},
		{"a used challenge", workPolicy, ann, "used", controller, http.StatusUnauthorized},
		{"another key", workPolicy, ann, "valid", stranger, http.StatusUnauthorized},
	} {
		r, book, _ := newPolicyRelay()
		r.api.Verifier = signatureKeeper{r.verifier}
		r.api.Registration = func(_ context.Context, persona string, _ did.ID) (policy.Registration, error) {
			if persona != "work" {
				return policy.Registration{}, nil
			}
			return policy.Registration{Operator: ann, Active: true, Controllers: []did.Key{{Curve: did.Ed25519, Point: string(public)}}}, nil
		}
		signature := hex.EncodeToString(ed25519.Sign(tt.key, []byte("holdmail pickup\n"+audience+"\n"+tt.challenge)))
		res, body := r.call(t, "DELETE", tt.path, signed(tt.claimed, tt.challenge, signature, `,"audience":"`+audience+`","revision":1`))
		if changed := len(book.records) > 0; res.StatusCode != tt.want || changed != (tt.want == http.StatusOK) {
			t.Errorf("%s: %d %s, and changed = %v; want %d", tt.name, res.StatusCode, body, changed, tt.want)
		}
	}
}
