package didcrypt

import (
	"crypto/ed25519"
	"encoding/hex"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
)

func (p person) Sign(text string) string {
	return hex.EncodeToString(ed25519.Sign(p.signing, []byte(text)))
}

// jwt returns a JWT with a signature of p.
func (p person) jwt(header, claims string) string {
	text := toBase64([]byte(header)) + "." + toBase64([]byte(claims))
	return text + "." + toBase64(ed25519.Sign(p.signing, []byte(text)))
}

func TestARotationSurvivesAnEnvelope(t *testing.T) {
	old, moved, bob := newPerson(t, "old"), newPerson(t, "moved"), newPerson(t, "bob")
	secp, err := identity.New()
	check(t, err)
	secpParty, err := secp.DID().Party()
	check(t, err)
	twoKeys := old.Party
	twoKeys.Signing = []did.NamedKey{{ID: string(old.ID) + "#other", Key: bob.Signing[0].Key}, old.Signing[0]}
	for name, c := range map[string]struct {
		prior  did.Party
		signer Signer
	}{"Ed25519": {old.Party, old}, "secp256k1": {secpParty, secp}, "the second key": {twoKeys, old}} {
		t.Run(name, func(t *testing.T) {
			m := Basic(moved.ID, bob.ID, "hello", noon())
			var err error
			m.FromPrior, err = SignRotation(c.prior, c.signer, moved.ID, noon())
			check(t, err)
			envelope, err := Authcrypt(m, moved.secret, bob.Party)
			check(t, err)
			opened, err := bob.open(envelope)
			check(t, err)
			r, err := ParseRotation(opened.Message.FromPrior)
			check(t, err)
			check(t, r.Verify(c.prior, noon()))
			if r.Prior != c.prior.ID || r.Next != moved.ID || !r.claims.Issued.time().Equal(noon()) {
				t.Errorf("the rotation is %+v", r)
			}
		})
	}
	if jwt, err := SignRotation(old.Party, bob, moved.ID, noon()); err == nil {
		t.Errorf("a key that the document lacks has signed %s", jwt)
	}
}

func TestWhichRotationsVerify(t *testing.T) {
	old, moved, thief := newPerson(t, "old"), newPerson(t, "moved"), newPerson(t, "thief")
	header := func(kid string) string {
		return fmt.Sprintf(`{"typ":"JWT","alg":"EdDSA","crv":"ED25519","kid":%q}`, kid)
	}
	claims := func(next did.ID, more string) string { return fmt.Sprintf(`{"iss":%q,"sub":%q%s}`, old.ID, next, more) }
	at := func(name string, d time.Duration) string { return fmt.Sprintf(`,%q:%d`, name, noon().Add(d).Unix()) }
	kid := old.Signing[0].ID
	good := strings.Split(old.jwt(header(kid), claims(moved.ID, "")), ".")
	for name, c := range map[string]struct{ jwt, want string }{
		"plain":             {strings.Join(good, "."), ""},
		"a relative kid":    {old.jwt(header(kid[len(old.ID):]), claims(moved.ID, "")), ""},
		"null claims":       {old.jwt(header(kid), claims(moved.ID, `,"exp":null,"aud":null`)), ""},
		"within its time":   {old.jwt(header(kid), claims(moved.ID, at("nbf", time.Minute)+at("exp", -time.Minute))), ""},
		"expired":           {old.jwt(header(kid), claims(moved.ID, at("exp", -2*time.Hour))), "expired"},
		"too early":         {old.jwt(header(kid), claims(moved.ID, at("nbf", 2*time.Hour))), "not valid yet"},
		"another signer":    {thief.jwt(header(kid), claims(moved.ID, "")), "signature is wrong"},
		"the signer's kid":  {thief.jwt(header(thief.Signing[0].ID), claims(moved.ID, "")), "not in the authentication"},
		"an encryption key": {old.jwt(header(old.secret.KeyID), claims(moved.ID, "")), "not in the authentication"},
		"other claims":      {good[0] + "." + toBase64([]byte(claims(thief.ID, ""))) + "." + good[2], "signature is wrong"},
		"no signature":      {toBase64([]byte(`{"alg":"none"}`)) + "." + good[1] + ".", "not supported"},
		"another curve":     {old.jwt(strings.Replace(header(kid), "EdDSA", "ES256", 1), claims(moved.ID, "")), "signature is wrong"},
		"critical":          {old.jwt(strings.Replace(header(kid), "{", `{"crit":["b64"],`, 1), claims(moved.ID, "")), "critical"},
		"a damaged header":  {"!." + good[1] + "." + good[2], "header is damaged"},
		"no successor":      {old.jwt(header(kid), claims("", "")), "no new DID"},
		"itself":            {old.jwt(header(kid), claims(old.ID, "")), "same DID"},
		"sub twice":         {old.jwt(header(kid), claims(moved.ID, `,"sub":"did:web:a.example"`)), "claims are damaged"},
		"another issuer":    {old.jwt(header(kid), fmt.Sprintf(`{"iss":%q,"sub":%q}`, thief.ID, moved.ID)), "another DID"},
		"no issuer":         {old.jwt(header(kid), `{"iss":{}}`), "iss is no DID"},
		"a huge signature":  {strings.Join(good, ".") + strings.Repeat("A", 1<<20), "too long"},
		"four parts":        {strings.Join(good, ".") + ".", "no signed JWT"},
	} {
		r, err := ParseRotation(c.jwt)
		if err == nil {
			err = r.Verify(old.Party, noon())
		}
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: the error is %v, want %q", name, err, c.want)
		}
	}
}

func TestAFromPriorOfAnyFormHidesNoMessage(t *testing.T) {
	bob := newPerson(t, "bob")
	for _, value := range []string{`null`, `{}`, `[1]`, `7`, `true`, `"\ud800"`} {
		opened, err := bob.open(anonymous(t, []byte(`{"type":"t","from_prior":`+value+`,"body":{"content":"hello"}}`), bob))
		if text, _ := opened.Message.Text(); err != nil || text != "hello" {
			t.Errorf("with %s, the text is %q, %v", value, text, err)
		}
		if got := opened.Message.FromPrior; (got == "") != (value == "null") {
			t.Errorf("with %s, the header is %q; want none only for null, so that the others are warned of", value, got)
		}
	}
}
