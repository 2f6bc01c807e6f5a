package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
)

// ErrLongAnswer means that an answer is longer than Client.MaxAnswer. The messages that were complete
// by then were passed on.
var ErrLongAnswer = errors.New("the answer is longer than the limit")

// longAnswer is ErrLongAnswer with the limit, in bytes.
type longAnswer int64

func (a longAnswer) Error() string {
	return fmt.Sprintf("the answer is longer than %d bytes", int64(a))
}

// Unwrap returns ErrLongAnswer.
func (longAnswer) Unwrap() error { return ErrLongAnswer }

// Message is one message of a mailbox.
type Message struct {
	ID       string    `json:"id"`
	Envelope string    `json:"message"`           // byte for byte as it was deposited
	Received time.Time `json:"received,omitzero"` // zero if the relay did not say
}

// Receive fetches the mail of the DID that p proves, oldest first, and leaves it at the
// relay. It calls save for each message as soon as it is complete, so it holds one
// message at a time. If save returns an error, Receive stops and returns that error. It
// returns ErrTooMany if there are more messages than c.MaxMessages, ErrTooLong if one is
// longer than c.MaxEnvelope, and ErrLongAnswer if all together are longer than c.MaxAnswer.
//
// If the mailbox is empty, the relay waits for a message for up to wait, in whole
// seconds up to 60. A relay that cannot wait answers at once.
func (c *Client) Receive(ctx context.Context, p Proof, wait time.Duration, save func(Message) error) error {
	r, err := jsonRequest("/api/v1/messages/fetch", struct {
		Proof
		Wait    int64  `json:"wait,omitempty"`
		Archive bool   `json:"archive,omitempty"`
		Losses  bool   `json:"losses,omitempty"`
		Peek    bool   `json:"peek,omitempty"`
		After   string `json:"after,omitempty"`
		Next    bool   `json:"next,omitempty"`
	}{p, int64(wait / time.Second), c.Archive, c.losses != nil, c.Peek, c.After, c.spare != nil})
	if err != nil {
		return err
	}
	r.wait = wait
	r.maxAnswer = c.MaxAnswer
	answer, err := c.open(ctx, r)
	if err != nil {
		return err
	}
	defer answer.Close()
	mail, end := reported(ctx, answer, false, -1)
	defer end()
	var offered json.RawMessage
	err = readMessages(mail, c.MaxMessages, c.MaxEnvelope, c.losses, &offered, save)
	if next := (challenge{Audience: p.Audience}); json.Unmarshal(offered, &next.Text) == nil {
		c.spare.put(did.ID(p.DID), next)
	}
	return err
}

// FetchEach is like Receive but makes the proof itself.
func (c *Client) FetchEach(ctx context.Context, owner *identity.Identity, wait time.Duration, save func(Message) error) error {
	return c.withProof(ctx, owner, func(p Proof) error { return c.Receive(ctx, p, wait, save) })
}

// MarkRead tells the relay that the owner has saved the message that follows the one with the id after, and all earlier
// ones. It is for mail that was fetched with Peek, and stays at the relay. It fetches that one message again.
func (c *Client) MarkRead(ctx context.Context, owner *identity.Identity, after string) error {
	return c.withProof(ctx, owner, func(p Proof) error { return c.markReadWith(ctx, p, after) })
}

func (c *Client) markReadWith(ctx context.Context, p Proof, after string) error {
	r, err := jsonRequest("/api/v1/messages/fetch", struct {
		Proof
		After string `json:"after,omitempty"`
		Limit int    `json:"limit"`
	}{p, after, 1})
	if err != nil {
		return err
	}
	r.maxAnswer = c.MaxAnswer
	answer, err := c.open(ctx, r)
	if err != nil {
		return err
	}
	defer answer.Close()
	err = readMessages(answer, 1, c.MaxEnvelope, nil, nil, func(Message) error { return nil })
	if errors.Is(err, ErrTooMany) { // the reference service knows neither pages nor unread mail
		return nil
	}
	return err
}

// Fetch returns all messages in the owner's mailbox, oldest first, and leaves them at
// the relay.
func (c *Client) Fetch(ctx context.Context, owner *identity.Identity) ([]Message, error) {
	p, err := c.Prove(ctx, owner)
	if err != nil {
		return nil, err
	}
	return c.FetchWith(ctx, p)
}

// FetchWith is like Fetch but uses a proof that the caller made.
func (c *Client) FetchWith(ctx context.Context, p Proof) (messages []Message, err error) {
	err = c.Receive(ctx, p, 0, func(m Message) error {
		messages = append(messages, m)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return messages, nil
}
