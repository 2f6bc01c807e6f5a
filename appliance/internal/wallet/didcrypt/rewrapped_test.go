package didcrypt

import (
	"errors"
	"fmt"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
)

// forwardOf returns a plain forward.
func forwardOf(t *testing.T, next string, attachments ...Attachment) []byte {
	t.Helper()
	text, err := Message{ID: "1", Type: forwardType, Body: fmt.Appendf(nil, `{"next":%q}`, next), Attachments: attachments}.encode()
	check(t, err)
	return text
}

func TestAForwardToTheReaderIsOpened(t *testing.T) {
	ann, bob, mediator := newPerson(t, "ann"), newPerson(t, "bob"), newPerson(t, "mediator")
	proved, forged := ann.authcrypt(t, letter(t, ann.ID, bob.ID), bob), anonymous(t, letter(t, mediator.ID, bob.ID), bob)
	asJSON := func(envelope []byte) Attachment { return Attachment{Content: envelope, JSON: true} }
	wrapped := func(envelope []byte, times int) []byte {
		for range times {
			envelope = anonymous(t, forwardOf(t, string(bob.ID), asJSON(envelope)), bob)
		}
		return envelope
	}
	for name, tt := range map[string]struct {
		envelope []byte
		kind     string
		sender   did.ID
		err      error
	}{
		"once":                   {wrapped(proved, 1), BasicType, ann.ID, nil},
		"three times":            {wrapped(proved, 3), BasicType, ann.ID, nil},
		"four times":             {wrapped(proved, 4), "", "", ErrMalformed},
		"to a key, in base64":    {anonymous(t, forwardOf(t, bob.secret.KeyID, Attachment{Content: proved}), bob), BasicType, ann.ID, nil},
		"by a proved mediator":   {mediator.authcrypt(t, forwardOf(t, string(bob.ID), asJSON(proved)), bob), BasicType, ann.ID, nil},
		"whose proof is its own": {mediator.authcrypt(t, forwardOf(t, string(bob.ID), asJSON(forged)), bob), BasicType, "", nil},
		"to somebody else":       {anonymous(t, forwardOf(t, string(ann.ID), asJSON(proved)), bob), forwardType, "", nil},
		"with two envelopes":     {anonymous(t, forwardOf(t, string(bob.ID), asJSON(proved), asJSON(forged)), bob), forwardType, "", nil},
		"with a link":            {anonymous(t, forwardOf(t, string(bob.ID), Attachment{Links: []string{endpoint}}), bob), forwardType, "", nil},
		"with plain text":        {wrapped(letter(t, ann.ID, bob.ID), 1), "", "", ErrMalformed},
		"with another's mail":    {wrapped(anonymous(t, letter(t, "", ann.ID), ann), 1), "", "", ErrNotForUs},
	} {
		got, err := bob.open(tt.envelope)
		if !errors.Is(err, tt.err) || got.Message.Type != tt.kind || got.Sender != tt.sender || (got.Proof == Proved) != (tt.sender != "") {
			t.Errorf("%s: %q from %q with proof %d, %v; want %q from %q, %v", name, got.Message.Type, got.Sender, got.Proof, err, tt.kind, tt.sender, tt.err)
		}
	}
}
