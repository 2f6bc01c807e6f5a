package didcrypt

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
)

func TestOpenSaysWhatIsProved(t *testing.T) {
	ann, bob, eve := newPerson(t, "ann"), newPerson(t, "bob"), newPerson(t, "eve")
	plain, unaddressed := letter(t, ann.ID, bob.ID), letter(t, ann.ID, "")
	as := func(h header) []byte { return sealed(t, plain, h, ann.secret.Key, bob) }
	veramo := func(content []byte, cipher string) []byte {
		envelope, _ := ann.draft3(t, content, cipher, eve, bob)
		return envelope
	}
	oldKeyID := string(ann.ID) + "#" + strings.Split(string(ann.ID), ".")[1][len("Ez"):]
	for name, tt := range map[string]struct {
		envelope []byte
		want     Proof
	}{
		"anoncrypt that claims a sender": {envelope: anonymous(t, plain, bob)},
		"anoncrypt with a skid":          {envelope: sealed(t, plain, header{Algorithm: anoncrypt, Cipher: cbcHMAC, SenderKeyID: ann.secret.KeyID}, nil, bob)},
		"authcrypt":                      {envelope: as(ann.header()), want: Proved},
		"without from and to":            {envelope: ann.authcrypt(t, letter(t, "", ""), bob), want: Proved},
		"sender in apu alone":            {envelope: as(header{Algorithm: authcrypt, Cipher: cbcHMAC, PartyU: octets(ann.secret.KeyID)}), want: Proved},
		"the key as its own id":          {envelope: as(header{Algorithm: authcrypt, Cipher: cbcHMAC, SenderKeyID: oldKeyID}), want: Proved},
		"the start of the key as id":     {envelope: as(header{Algorithm: authcrypt, Cipher: cbcHMAC, SenderKeyID: oldKeyID[:len(ann.ID)+len("#")+8]}), want: Proved},
		"flattened": {envelope: edited(t, as(ann.header()), func(e *jwe) {
			e.recipient, e.Recipients = e.Recipients[0], nil
		}), want: Proved},
		"hidden sender":              {envelope: anonymous(t, as(ann.header()), bob), want: Proved},
		"a tag that can be forged":   {envelope: as(header{Algorithm: authcrypt, Cipher: gcm, SenderKeyID: ann.secret.KeyID}), want: Weak},
		"draft 3 with A256GCM":       {envelope: veramo(plain, gcm), want: Weak},
		"draft 3 with XC20P":         {envelope: veramo(plain, xChaCha), want: Weak},
		"draft 3 with A256CBC-HS512": {envelope: veramo(plain, cbcHMAC), want: Weak},
		"signed in draft 3":          {veramo(ann.sign(plain, edDSA), gcm), Weak},
		"signed":                     {anonymous(t, ann.sign(plain, edDSA), bob), Weak},
		"signed without to":          {anonymous(t, ann.sign(unaddressed, edDSA), bob), Weak},
		"all three layers":           {anonymous(t, ann.authcrypt(t, ann.sign(unaddressed, edDSA), bob), bob), Proved},
	} {
		t.Run(name, func(t *testing.T) {
			lookups := 0
			o, err := Open(tt.envelope, []Secret{bob.secret}, func(id did.ID) (did.Party, error) { lookups++; return id.Party() })
			check(t, err)
			sender, wantLookups := ann.ID, 1
			if tt.want == Unproved {
				sender, wantLookups = "", 0
			}
			text, _ := o.Message.Text()
			if text != "hello" || o.Proof != tt.want || o.Sender != sender || lookups != wantLookups {
				t.Errorf("got %+v after %d lookups; want proof %d, sender %q", o, lookups, tt.want, sender)
			}
		})
	}
}

// Eve is one of two recipients. She replaces the content, and removes herself from the list.
func TestForgeryOfDraft3IsNotProved(t *testing.T) {
	ann, bob, eve := newPerson(t, "ann"), newPerson(t, "bob"), newPerson(t, "eve")
	envelope, key := ann.draft3(t, letter(t, ann.ID, eve.ID), gcm, eve, bob)
	c, err := cipherNamed(gcm)
	check(t, err)
	o, err := bob.open(edited(t, envelope, func(e *jwe) {
		e.Recipients = e.Recipients[1:]
		check(t, c.seal(e, key, letter(t, ann.ID, bob.ID)))
	}))
	if err != nil || o.Proof != Weak {
		t.Errorf("proof %d, %v; want Weak", o.Proof, err)
	}
}

// Eve's DID has Bob's public key. She readdresses an envelope that names its recipient only in kid.
func TestReaddressedEnvelopeIsNotProved(t *testing.T) {
	ann, bob, ephemeral := newPerson(t, "ann"), newPerson(t, "bob"), newPerson(t, "ephemeral").secret.Key
	h := ann.header()
	h.Ephemeral = jwkOf(ephemeral.PublicKey())
	var e jwe
	key, err := e.seal(h, letter(t, ann.ID, ""))
	check(t, err)
	shared, err := agree(exchange{ephemeral, bob.Agreement[0].Key}, exchange{ann.secret.Key, bob.Agreement[0].Key})
	check(t, err)
	e.Header.KeyID = bob.secret.KeyID
	e.WrappedKey, err = h.wrap(key, shared, e.Tag)
	check(t, err)
	envelope, err := encode(e)
	check(t, err)
	if o, err := bob.open(envelope); err != nil || o.Proof != Weak {
		t.Errorf("proof %d, %v; want Weak", o.Proof, err)
	}
}

func TestAnoncryptWithAHeaderForEachRecipientOpens(t *testing.T) {
	bob, eve := newPerson(t, "bob"), newPerson(t, "eve")
	e := jwe{Protected: toBase64([]byte(`{"enc":"A256GCM","crit":null}`))}
	c, err := cipherNamed(gcm)
	check(t, err)
	key := random(c.keyBytes)
	check(t, c.seal(&e, key, letter(t, "", "")))
	for _, to := range []person{eve, bob} {
		ephemeral := newPerson(t, "for "+string(to.ID)).secret.Key
		shared, err := agree(exchange{ephemeral, to.Agreement[0].Key})
		check(t, err)
		wrapped, err := header{Algorithm: anoncrypt, PartyU: octets("u"), PartyV: octets("v")}.wrap(key, shared, nil)
		check(t, err)
		padded := jwkOf(ephemeral.PublicKey())
		padded.X += "="
		e.Recipients = append(e.Recipients, recipient{recipientHeader{to.secret.KeyID, anoncrypt, octets("u"), octets("v"), padded}, wrapped})
	}
	envelope, err := encode(e)
	check(t, err)
	for _, to := range []person{eve, bob} {
		if o, err := to.open(envelope); err != nil || o.Proof != Unproved {
			t.Errorf("%+v, %v; want an anonymous message", o, err)
		}
	}
}

func TestAnEnvelopeGetsFewAttempts(t *testing.T) {
	bob := newPerson(t, "bob")
	e := jwe{Recipients: slices.Repeat(list[recipient]{{Header: recipientHeader{KeyID: bob.secret.KeyID}}}, maxItems)}
	got := len((&opener{secrets: []Secret{bob.secret}}).attempts(&e))
	if got != maxAttempts {
		t.Errorf("%d attempts, want %d", got, maxAttempts)
	}
}

func TestDeclinedLookupNamesTheSender(t *testing.T) {
	ann, bob, eve := newPerson(t, "ann"), newPerson(t, "bob"), newPerson(t, "eve")
	ann.secret.KeyID = "did:web:ann.example#key"
	envelope := ann.authcrypt(t, letter(t, "", bob.ID), bob)
	_, err := bob.open(envelope)
	if e, ok := errors.AsType[*SenderError](err); !ok || e.Sender != "did:web:ann.example" || !errors.Is(err, did.ErrElsewhere) {
		t.Errorf("got %v, want a SenderError with the DID and the cause", err)
	}
	if _, err := eve.open(envelope); !errors.Is(err, ErrNotForUs) {
		t.Errorf("for another identity: %v, want ErrNotForUs without a lookup", err)
	}
}
