package client

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
)

// readMessages reads the response to a fetch and calls save for each message as soon as
// it is complete. It holds one message at a time, and returns ErrTooMany after max. maxEnvelope
// is Client.MaxEnvelope. Members may come in any order, and unknown ones are skipped. The member "challenge"
// goes into next, unless that is nil.
func readMessages(response io.Reader, max int, maxEnvelope int64, losses *lossReceiver, next *json.RawMessage, save func(Message) error) error {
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
		if name == "challenge" && next != nil {
			return r.value(next)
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
