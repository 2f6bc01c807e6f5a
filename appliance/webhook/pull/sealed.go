package pull

import (
	"encoding/json"
	"errors"
	"io"
	"math"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/lazy"
)

// maxDeliveries is in bytes: enough for one delivery of 25 MiB, which quoting and base64
// make longer.
const maxDeliveries = 96 << 20

// sealed is a delivery as the relay hands it out.
type sealed struct {
	ID         string `json:"id"`
	Hook       string `json:"hook"`
	ReceivedAt int64  `json:"receivedAt"` // Unix milliseconds
	WaitedMs   *int64 `json:"waitedMs"`   // nil if the relay does not say
	Restarted  bool   `json:"restarted"`  // the relay has, so WaitedMs lacks the time in which its machine was off
	Sealed     []byte `json:"sealed"`
	Live       bool   `json:"live"` // the sender waits for an answer
}

func (s sealed) received() time.Time { return time.UnixMilli(s.ReceivedAt).UTC() }

// waited returns how long the delivery has waited at least, whatever the relay's clock has shown.
func (s sealed) waited() (d time.Duration, known bool) {
	if s.WaitedMs == nil || *s.WaitedMs < 0 || *s.WaitedMs > math.MaxInt64/int64(time.Millisecond) {
		return 0, false
	}
	return time.Duration(*s.WaitedMs) * time.Millisecond, true
}

// deliveryID matches ids that are safe in a list, in a header and in the ledger.
var deliveryID = lazy.Regexp(`^[A-Za-z0-9._~-]{1,64}$`)

var errForm = errors.New("want an object with a list of deliveries")

// batch is the answer to a poll.
type batch struct {
	deliveries []sealed
	register   bool // the relay has other hooks than the poll has named
}

// readBatch reads {"deliveries":[...]} with at most max deliveries. It reads one at a
// time, so that a relay that sends more cannot fill the memory.
func readBatch(body io.Reader, max int) (b batch, err error) {
	in := json.NewDecoder(io.LimitReader(body, maxDeliveries))
	if err := expect(in, json.Delim('{')); err != nil {
		return batch{}, err
	}
	for in.More() {
		name, err := in.Token()
		switch {
		case err != nil:
		case name == "deliveries":
			b.deliveries, err = readList(in, max)
		case name == "register":
			err = in.Decode(&b.register)
		default:
			err = in.Decode(&json.RawMessage{})
		}
		if err != nil {
			return batch{}, err
		}
	}
	return b, expect(in, json.Delim('}'))
}

func readList(in *json.Decoder, max int) (deliveries []sealed, err error) {
	if err := expect(in, json.Delim('[')); err != nil {
		return nil, err
	}
	for in.More() {
		if len(deliveries) == max {
			return nil, errors.New("it hands out more deliveries than requested")
		}
		var s sealed
		if err := in.Decode(&s); err != nil {
			return nil, err
		}
		if !deliveryID().MatchString(s.ID) {
			return nil, errors.New("it hands out a delivery with a malformed id")
		}
		deliveries = append(deliveries, s)
	}
	return deliveries, expect(in, json.Delim(']'))
}

// expect reads one token and returns an error unless it is want.
func expect(in *json.Decoder, want json.Token) error {
	switch got, err := in.Token(); {
	case err != nil:
		return err
	case got != want:
		return errForm
	default:
		return nil
	}
}
