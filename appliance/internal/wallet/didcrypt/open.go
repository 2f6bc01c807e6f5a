package didcrypt

import (
	"encoding/json/jsontext"
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/appliance/did"
)

// Proof says how certain the sender of a message is.
type Proof int

const (
	// Unproved means that anyone may have written the message.
	Unproved Proof = iota
	// Weak means that the message comes from the sender, or from somebody whom the sender has dealt with. One
	// recipient of Veramo's authcrypt can forge it towards the others. A signature can be passed on, and a relay
	// can get one for any message from a wallet that signs whatever challenge it is given.
	Weak
	// Proved means that the sender wrote the message for this recipient.
	Proved
)

// Opened is the content of an envelope.
type Opened struct {
	Message Message
	Sender  did.ID // "" if Proof is Unproved, whatever Message.From claims
	Proof   Proof
}

// opener opens the layers of one envelope.
type opener struct {
	Opened
	secrets []Secret
	lookup  Lookup

	party     did.Party // of the sender, once a layer has named it
	recipient did.ID    // the owner of the secret that opened the last layer
}

// Open decrypts an envelope with one of secrets. It opens at most anoncrypt, authcrypt and a signature, in
// this order. It calls lookup at most once for an envelope, and only if that is addressed to one of secrets.
//
// If the message is a forward to the same recipient, Open returns the content of the envelope in it, through at
// most three forwards. The sender of a forward proves nothing about that content.
//
// A raw part opens as a message that has nothing but its piece, as an attachment.
//
// Its errors are a *SenderError, ErrMalformed, ErrVersion1, ErrUnsupported, ErrNotForUs, ErrDecrypt and
// ErrFalseSender.
func Open(envelope []byte, secrets []Secret, lookup Lookup) (Opened, error) {
	if len(envelope) > maxEnvelope {
		return Opened{}, because(ErrMalformed, "the envelope is larger than 256 MiB")
	}
	for forwards := range maxForwards + 1 {
		o := opener{secrets: secrets, lookup: lookup}
		err := o.open(envelope, []string{anoncrypt, authcrypt})
		if err != nil && forwards > 0 {
			err = fmt.Errorf("in a forward: %w", err)
		}
		if err != nil {
			return Opened{}, err
		}
		envelope = o.Message.forwardedTo(o.recipient)
		if envelope == nil {
			return o.Opened, nil
		}
	}
	return Opened{}, because(ErrMalformed, "it is inside more than three forwards")
}

// open opens an envelope with one of the allowed algorithms, and all that is in it.
func (o *opener) open(envelope []byte, allowed []string) error {
	e, err := decodeEnvelope(envelope)
	if err != nil {
		return err
	}
	if e.Protected == "" {
		return because(ErrMalformed, "it is not encrypted")
	}
	h, err := e.parseHeader()
	if err != nil {
		return err
	}
	position := slices.Index(allowed, h.Algorithm)
	if position < 0 {
		return because(ErrMalformed, "only authcrypt may be inside another envelope, and only inside anoncrypt")
	}
	content, err := o.decrypt(&e, h)
	if err != nil {
		return err
	}
	if h.isOfRawPart() {
		o.Message = Message{Attachments: []Attachment{{Content: content}}}
		return nil
	}
	inner, err := decode[layer](content, "the content")
	switch {
	case err != nil:
		return err
	case bool(inner.Ciphertext && !inner.Type):
		return o.open(content, allowed[position+1:])
	case bool(inner.Payload && !inner.Type):
		if content, err = o.verify(content); err != nil {
			return err
		}
	}
	return o.read(content)
}

// layer has the members that tell an envelope, a signed message and a plain message apart.
type layer struct {
	Ciphertext present `json:"ciphertext"`
	Payload    present `json:"payload"`
	Type       present `json:"type"`
}

// present notes that a member exists, without a copy of its value.
type present bool

func (p *present) UnmarshalJSONFrom(in *jsontext.Decoder) error {
	*p = true
	return in.SkipValue()
}

// sender returns the party that a key id belongs to. All layers must name the same one.
func (o *opener) sender(kid string) (did.Party, error) {
	id, err := did.OfKeyID(kid)
	switch {
	case err != nil:
		return did.Party{}, because(ErrMalformed, "the sender's key id does not begin with a DID")
	case o.Sender != "" && !owns(o.Sender, kid):
		return did.Party{}, because(ErrFalseSender, "one DID has signed it and another has encrypted it")
	case o.Sender != "":
		return o.party, nil
	}
	if o.party, err = o.lookup(id); err != nil {
		return did.Party{}, &SenderError{id, err}
	}
	o.Sender = id
	return o.party, nil
}

// read parses the plain message, and compares its headers with the layers around it.
func (o *opener) read(plaintext []byte) (err error) {
	if o.Message, err = parseMessage(plaintext); err != nil {
		return err
	}
	from, to := o.Message.From, o.Message.To
	switch {
	case o.Sender != "" && from != "" && !owns(o.Sender, from):
		return because(ErrFalseSender, "from is not the DID of the sender's key")
	case len(to) > 0 && !slices.ContainsFunc(to, func(name string) bool { return owns(o.recipient, name) }):
		return because(ErrNotForUs, "it was written to somebody else")
	}
	return nil
}
