package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/client/identity"
)

// Deliver asks the relay to deliver an encrypted envelope to the relay at endpoint. It
// returns the message ids from that relay, if there are any.
func (c *Client) Deliver(ctx context.Context, sender *identity.Identity, endpoint string, envelope []byte) (ids []string, err error) {
	if !utf8.Valid(envelope) { // encoding it as JSON would change it
		return nil, errors.New("the envelope is not text in UTF-8")
	}
	err = c.withProof(ctx, sender, func(p Proof) (err error) {
		ids, err = c.deliverWith(ctx, p, endpoint, envelope)
		return err
	})
	return ids, err
}

func (c *Client) deliverWith(ctx context.Context, p Proof, endpoint string, envelope []byte) (ids []string, err error) {
	var answer struct {
		IDs []string `json:"ids"`
	}
	r, err := jsonRequest("/api/v1/deliver", struct {
		Proof
		Endpoint string `json:"endpoint"`
		Message  string `json:"message"`
	}{p, endpoint, string(envelope)})
	if err != nil {
		return nil, err
	}
	r.isMail = len(envelope) > 0
	err = c.call(ctx, r, &answer)
	if err == nil && answer.IDs == nil { // every relay has a list, even if it is empty
		return nil, fmt.Errorf("%w: it does not confirm the envelope", errNotRelay)
	}
	return answer.IDs, cmp.Or(err, checkIDs(answer.IDs...))
}
