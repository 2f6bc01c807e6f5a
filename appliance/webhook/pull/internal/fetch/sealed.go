package fetch

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookhash"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookroute"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// maxBatchBytes is enough for one delivery of 25 MiB, which quoting and base64
// make longer.
const maxBatchBytes = 96 << 20

// Delivery is a delivery as the relay hands it out.
type Delivery struct {
	ID         string `json:"id"`
	Hook       string `json:"hook"`
	ReceivedAt int64  `json:"receivedAt"` // Unix milliseconds
	WaitedMs   *int64 `json:"waitedMs"`   // nil if the relay does not say
	Restarted  bool   `json:"restarted"`  // the relay has restarted, so WaitedMs lacks the time in which its machine was off
	Attempt    int    `json:"attempt"`    // how often the relay has handed it out since its start
	Sealed     []byte `json:"sealed"`
	Live       bool   `json:"live"` // the sender waits for a response

	// The results of Open.
	Request webhook.Request `json:"-"`
	Path    string          `json:"-"`
	Err     error           `json:"-"`

	// What the Fetcher knows besides.
	Came   time.Time     `json:"-"` // when the response of the relay came
	Ahead  time.Duration `json:"-"` // how far the relay's clock is ahead
	Urgent bool          `json:"-"` // its sender waits for the response, which implies that no backlog follows
	Held   error         `json:"-"` // why an earlier delivery, which it must not overtake, stays at the relay
}

// Received returns when the relay claims to have received the delivery.
func (s Delivery) Received() time.Time { return time.UnixMilli(s.ReceivedAt).UTC() }

// Waited returns a lower bound on the delivery's time at the relay, independent of the relay's wall clock.
func (s Delivery) Waited() (d time.Duration, known bool) {
	if s.WaitedMs == nil || *s.WaitedMs < 0 || *s.WaitedMs > math.MaxInt64/int64(time.Millisecond) {
		return 0, false
	}
	return time.Duration(*s.WaitedMs) * time.Millisecond, true
}

// deliveryID matches ids that are safe in a list, in a header and in the ledger.
var deliveryID = lazy.Regexp(`^[A-Za-z0-9._~-]{1,64}$`)

var errForm = errors.New("want an object with a list of deliveries")

// Batch is the response to a poll.
type Batch struct {
	Deliveries []Delivery
	Register   bool // the relay has other hooks than the poll has named
}

// open decrypts the deliveries on up to so many processors.
func (b Batch) open(key seal.Key, processors int) {
	var next atomic.Int64
	work := func() {
		for i := next.Add(1) - 1; i < int64(len(b.Deliveries)); i = next.Add(1) - 1 {
			s := &b.Deliveries[i]
			s.Request, s.Path, s.Err = Open(key, s.ID, s.Received(), s.Hook, s.Sealed)
		}
	}
	var g sync.WaitGroup
	for range min(len(b.Deliveries), processors) - 1 {
		g.Go(work)
	}
	work()
	g.Wait()
}

// ReadBatch reads {"deliveries":[...]} with at most max deliveries. It reads one at a
// time, so that a relay that sends more cannot fill the memory.
func ReadBatch(body io.Reader, max int) (b Batch, err error) {
	// These options accept what encoding/json does, without its pass that only checks the syntax.
	in := jsontext.NewDecoder(io.LimitReader(body, maxBatchBytes), jsonv1.DefaultOptionsV1(), jsonv1.ReportErrorsWithLegacySemantics(false))
	if err := expect(in, '{'); err != nil {
		return Batch{}, err
	}
	for in.PeekKind() != '}' {
		name, err := in.ReadToken()
		switch {
		case err != nil:
		case name.String() == "deliveries":
			b.Deliveries, err = readList(in, max)
		case name.String() == "register":
			err = json.UnmarshalDecode(in, &b.Register)
		default:
			err = in.SkipValue()
		}
		if err != nil {
			return Batch{}, err
		}
	}
	return b, expect(in, '}')
}

func readList(in *jsontext.Decoder, max int) (deliveries []Delivery, err error) {
	if err := expect(in, '['); err != nil {
		return nil, err
	}
	for in.PeekKind() == '{' {
		if len(deliveries) == max {
			return nil, errors.New("it hands out more deliveries than requested")
		}
		var s Delivery
		if err := json.UnmarshalDecode(in, &s); err != nil {
			return nil, err
		}
		if !deliveryID().MatchString(s.ID) {
			return nil, errors.New("it hands out a delivery with a malformed id")
		}
		deliveries = append(deliveries, s)
	}
	return deliveries, expect(in, ']')
}

// expect reads one token and returns an error unless it is want.
func expect(in *jsontext.Decoder, want jsontext.Kind) error {
	switch got, err := in.ReadToken(); {
	case err != nil:
		return err
	case got.Kind() != want:
		return errForm
	default:
		return nil
	}
}

var (
	errOtherHook = errors.New("it was sealed for another hook")
	errMethod    = errors.New("want the method GET, POST, PUT, PATCH or DELETE")
)

// Open decrypts a delivery. It also returns the part of the path below the hook, as the sender
// wrote it.
func Open(key seal.Key, id string, received time.Time, hookHash string, sealed []byte) (r webhook.Request, path string, err error) {
	plaintext, err := key.Open(id, received, sealed)
	if err != nil {
		return r, "", err
	}
	if r, err = webhook.Parse(plaintext); err != nil {
		return r, "", err
	}
	if !slices.Contains(hookroute.Methods(), r.Method) {
		return r, "", errMethod
	}
	// The relay's own claim about the hook is not encrypted, and so not protected.
	path, found := hookroute.PathBelow(r.URL, func(id string) bool { return hookhash.Text(id) == hookHash })
	if !found {
		return r, "", errOtherHook
	}
	return r, path, nil
}
