package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/status"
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
		Wait      int64    `json:"wait,omitempty"`
		Archive   bool     `json:"archive,omitempty"`
		Losses    bool     `json:"losses,omitempty"`
		Peek      bool     `json:"peek,omitempty"`
		IDsOnly   bool     `json:"idsOnly,omitempty"`
		After     string   `json:"after,omitempty"`
		Next      bool     `json:"next,omitempty"`
		Saved     []string `json:"saved,omitzero"`
		RawParts  bool     `json:"rawParts,omitempty"`
		Bystander bool     `json:"bystander,omitempty"`
		MaxBytes  int64    `json:"maxBytes,omitempty"` // a relay then ends the list where the client would cut it
	}{p, int64(wait / time.Second), c.Archive, c.losses != nil, c.Peek, c.Discard, c.After, c.spare != nil, c.saved.member(), c.RawParts, c.Bystander,
		min(max(c.MaxAnswer, 0), math.MaxInt32)})
	if err != nil {
		return err
	}
	r.wait, r.maxAnswer, r.isList = wait, c.MaxAnswer, true
	answer, err := c.open(ctx, r)
	if err != nil {
		return err
	}
	defer answer.Close()
	c.saved.receive(answer.header)
	mail, end := reported(ctx, answer, false, -1)
	defer end()
	var tail listEnd
	err = readMessages(mail, c.MaxMessages, c.MaxEnvelope, c.losses, &tail, save)
	if next := (challenge{Audience: p.Audience}); json.Unmarshal(tail.challenge, &next.Text) == nil {
		c.spare.put(did.ID(p.DID), next)
	}
	if err == nil && string(tail.more) == "true" {
		return longAnswer(c.MaxAnswer)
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
		After     string   `json:"after,omitempty"`
		Limit     int      `json:"limit"`
		Saved     []string `json:"saved,omitzero"`
		RawParts  bool     `json:"rawParts,omitempty"`
		Bystander bool     `json:"bystander,omitempty"`
	}{p, after, 1, c.saved.member(), c.RawParts, c.Bystander})
	if err != nil {
		return err
	}
	r.maxAnswer, r.isList = c.MaxAnswer, true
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

// maxIDs is how many messages one call removes: the relay limits the size of the request.
const maxIDs = 10_000

// Remove removes messages from the owner's mailbox, in several calls if there are many. It
// returns how many there were.
func (c *Client) Remove(ctx context.Context, owner *identity.Identity, ids []string) (removed int, err error) {
	for {
		next := min(len(ids), maxIDs)
		err = c.withProof(ctx, owner, func(p Proof) error {
			n, err := c.removeWith(ctx, p, ids[:next])
			removed += n
			return err
		})
		ids = ids[next:]
		if err != nil || len(ids) == 0 {
			return removed, err
		}
	}
}

// removeWith is like Remove but uses a proof that the caller made.
func (c *Client) removeWith(ctx context.Context, p Proof, ids []string) (removed int, err error) {
	if ids == nil {
		ids = []string{} // the relay wants an array, not null
	}
	var answer struct {
		Removed int `json:"removed"`
	}
	err = c.post(ctx, "/api/v1/messages/remove", struct {
		Proof
		IDs           []string  `json:"ids"`
		Archive       bool      `json:"archive,omitempty"`
		Discard       bool      `json:"discard,omitempty"`
		DiscardBefore time.Time `json:"discardBefore,omitzero"`
	}{p, ids, c.Archive, c.Discard, c.DiscardBefore.UTC()}, &answer)
	return answer.Removed, err
}

// listEnd has the members that follow the messages of a fetch. They are nil if they are missing.
type listEnd struct{ more, challenge json.RawMessage }

// readMessages reads the response to a fetch and calls save for each message as soon as
// it is complete. It holds one message at a time, and returns ErrTooMany after max. maxEnvelope
// is Client.MaxEnvelope. Members may come in any order, and unknown ones are skipped. tail may be nil.
func readMessages(response io.Reader, max int, maxEnvelope int64, losses *lossReceiver, tail *listEnd, save func(Message) error) error {
	if maxEnvelope == 0 {
		maxEnvelope = math.MaxInt64
	}
	r := newJSONReader(response)
	listed, count := false, 0
	err := r.object(func(name string) error {
		if name == "losses" && losses != nil {
			var member json.RawMessage
			err := r.value(&member)
			losses.receive(member)
			losses = nil // a second one is skipped
			return err
		}
		if name == "challenge" && tail != nil {
			return r.value(&tail.challenge)
		}
		if name == "more" && tail != nil {
			return r.value(&tail.more)
		}
		if name != "messages" {
			return r.skip()
		}
		if listed {
			return fmt.Errorf("%w: it lists messages twice", errNotRelay)
		}
		listed = true
		return r.array(func() error {
			count++
			if count > max {
				return ErrTooMany
			}
			m, err := readMessage(r, maxEnvelope)
			if err != nil {
				return err
			}
			return save(m)
		})
	})
	if err != nil {
		return err
	}
	if !listed {
		return fmt.Errorf("%w: it lists no messages", errNotRelay)
	}
	return r.end()
}

func readMessage(r *jsonReader, maxEnvelope int64) (m Message, err error) {
	seen := map[string]bool{} // known names only: a hostile relay may send millions of others
	err = r.object(func(name string) (err error) {
		if seen[name] {
			return fmt.Errorf("%w: a message has the member %q twice", errNotRelay, name)
		}
		switch name {
		case "id":
			err = r.value(&m.ID)
		case "received":
			err = r.value(&m.Received)
		case "message":
			m.Envelope, err = r.longString(maxEnvelope)
		default:
			return r.skip()
		}
		seen[name] = true
		return err
	})
	if err != nil {
		return m, err
	}
	if m.ID == "" || !seen["message"] {
		return m, fmt.Errorf("%w: a message has no id or no envelope", errNotRelay)
	}
	return m, checkIDs(m.ID)
}

// maxLosses is the largest count of losses that the client believes.
const maxLosses = 1 << 40

// WithLosses returns a copy of c whose fetches and policy reports also ask what the owner has lost at the relay. Such a
// call runs found at most once, and not at all if the relay does not say or its answer is invalid. The counts are
// cumulative and not negative. A time that is not plausible is zero.
func (c *Client) WithLosses(found func(status.Losses)) *Client {
	asking := *c
	asking.losses = &lossReceiver{found}
	return &asking
}

// lossReceiver takes the member "losses" of an answer. A nil one ignores it.
type lossReceiver struct{ found func(status.Losses) }

// receive ignores an invalid member, which must not keep the owner from its mail.
func (r *lossReceiver) receive(member json.RawMessage) {
	var answer struct{ Expired, Refused *status.Loss }
	if r == nil || json.Unmarshal(member, &answer) != nil || !isValidLoss(answer.Expired) || !isValidLoss(answer.Refused) {
		return
	}
	r.found(status.Losses{Expired: withPlausibleTime(*answer.Expired), Refused: withPlausibleTime(*answer.Refused)})
}

func isValidLoss(l *status.Loss) bool { return l != nil && l.Count >= 0 && l.Count <= maxLosses }

func withPlausibleTime(l status.Loss) status.Loss {
	if l.Count == 0 || l.Last.Unix() <= 0 || l.Last.After(time.Now().AddDate(1, 0, 0)) {
		return status.Loss{Count: l.Count}
	}
	return status.Loss{Count: l.Count, Last: l.Last.UTC()}
}

// maxKeyIDs is how many keys of one owner KeyIDs returns. A sender can name any number.
const maxKeyIDs = 8

// KeyIDs returns the ids of the owner's keys that the message is encrypted for, as the
// envelope names them. It returns none if the envelope does not have the expected form.
func (m Message) KeyIDs(owner did.ID) (ids []string) {
	r := newJSONReader(strings.NewReader(m.Envelope))
	// member reads a member of the envelope or of a recipient. Both may have a header.
	member := func(name string) error {
		if name != "header" {
			return r.skipLong()
		}
		return r.object(func(name string) error {
			if name != "kid" {
				return r.skip()
			}
			var kid string
			if err := r.value(&kid); err != nil {
				return err
			}
			id, err := did.OfKeyID(kid)
			if err == nil && id.Canonical() == owner.Canonical() && len(ids) < maxKeyIDs && !slices.Contains(ids, kid) {
				ids = append(ids, kid)
			}
			return nil
		})
	}
	err := r.object(func(name string) error {
		if name == "recipients" {
			return r.array(func() error { return r.object(member) })
		}
		return member(name)
	})
	if err != nil {
		return nil
	}
	return ids
}
