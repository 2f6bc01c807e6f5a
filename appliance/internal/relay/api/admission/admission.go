// Package admission decides which budget pays for a request, and how much.
//
// It does not know what the request means.
package admission

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

// Admission charges calls to the budgets of their class. A nil Admission charges nothing.
type Admission struct {
	budgets  *ratelimit.Limiter
	upload   int64 // maximum size of a deposit's body, in bytes
	circuits *circuitLimit
	prefix   ratelimit.Class // the names of all its classes begin with it
	streamed bool            // bodies reach the disk as they arrive, so a refused deposit gets nothing back
}

// Options are the budgets and what they need.
type Options struct {
	Budgets           map[ratelimit.Class]ratelimit.Budget
	MaxSources        int               // the budgets of this many sources are kept at the same time
	Counter           ratelimit.Counter // it counts for all relays that share the budgets; nil for a single relay
	UploadLimit       int64             // maximum size of a deposit's body, in bytes
	CircuitsPerWindow int64             // Tor circuits that may make their first call
	Window            time.Duration     // CircuitsPerWindow counts within this time
}

// New returns an Admission whose budgets are all unspent.
func New(o Options) *Admission {
	return &Admission{
		budgets:  ratelimit.New(ratelimit.Options{Budgets: o.Budgets, MaxSources: o.MaxSources, Counter: o.Counter}),
		upload:   o.UploadLimit,
		circuits: newCircuitLimit(o),
	}
}

// ByOnion returns the class whose budgets pay for calls of the given class that come through Tor.
func ByOnion(class ratelimit.Class) ratelimit.Class { return "onion " + class }

// Apart returns an Admission for another protocol, with an upload limit and budgets of its own. The names of its
// classes begin with prefix. Its deposits pay for all bytes that have arrived, even if they are refused.
func (a *Admission) Apart(prefix ratelimit.Class, uploadLimit int64) *Admission {
	if a == nil {
		return nil
	}
	return &Admission{budgets: a.budgets, upload: uploadLimit, circuits: a.circuits, prefix: prefix, streamed: true}
}

func (a *Admission) classFor(class ratelimit.Class, from source.Source) ratelimit.Class {
	if from.Onion {
		return ByOnion(a.prefix + class)
	}
	return a.prefix + class
}

// Charge returns a handler that charges each call before h reads its body. It returns h itself for
// classes that are free, or that the handler charges. OPTIONS is free.
func (a *Admission) Charge(class ratelimit.Class, h api.Handler) api.Handler {
	if a == nil || class == api.Free || class == api.ChargedByHandler {
		return h
	}
	return func(w http.ResponseWriter, r *http.Request) error {
		if r.Method == http.MethodOptions {
			return h(w, r)
		}
		info := request.Of(r)
		if err := a.circuits.admit(info.Source); err != nil {
			return refusal(err, api.HasBody(r))
		}
		// A deposit whose body will not be read costs as much as a read.
		if class == ratelimit.Deposit && api.CheckBody(r, a.upload) == nil {
			if err := a.chargeDeposit(r); err != nil {
				return err
			}
			return h(w, r)
		}
		if _, err := a.take(r, a.classFor(ratelimit.Read, info.Source), payer(info.Source)); err != nil {
			return err
		}
		if info.Receipt == nil { // ChargePolicies needs the receipt
			info.Receipt = a.budgets.Receipt(a.classFor(ratelimit.Deposit, info.Source), payer(info.Source))
		}
		return h(w, r)
	}
}

// payer returns the source whose budgets pay.
func payer(from source.Source) ratelimit.Source {
	return ratelimit.Source{Key: from.Key, Network: from.Network}
}

// ChargeRest charges a deposit that needs the given number of bytes in the store, less what its body
// has cost already. If a budget refuses that, the deposit gets back what it has paid.
func (a *Admission) ChargeRest(ctx context.Context, bytes int64) error {
	receipt := request.FromContext(ctx).Receipt
	if receipt == nil {
		return nil // budgets are off
	}
	if err := receipt.More(bytes); err != nil {
		a.giveBack(receipt)
		return refusal(err, false)
	}
	return nil
}

// giveBack is called when a budget refuses a deposit of which bytes have arrived.
func (a *Admission) giveBack(receipt *ratelimit.Receipt) {
	if !a.streamed {
		receipt.GiveBack()
	}
}

// refusal turns a *ratelimit.Refusal into the answer 429, which says when the client may try again.
// unread means that the request has a body that will not be read.
func refusal(err error, unread bool) error {
	refused, ok := errors.AsType[*ratelimit.Refusal](err)
	if !ok {
		return err
	}
	const message = "Rate limit exceeded"
	return &api.Error{
		Status:     http.StatusTooManyRequests,
		Message:    message,
		RetryAfter: refused.RetryAfter,
		Close:      unread,
		Body: struct {
			Error   string `json:"error"`
			ResetAt int64  `json:"resetAt"` // Unix seconds
		}{message, refused.ResetAt.Unix()},
	}
}

// minDeposit is what a deposit costs before any of its body has arrived, in bytes. It is what the
// smallest message takes on the disk.
const minDeposit = 512

// chargeDeposit charges a deposit for its body, as the bytes arrive. The declared length costs
// nothing: it only decides whether the body can be within the budgets. Otherwise requests that
// declare a length and send no body could spend the budget of all clients. A deposit that a budget
// refuses costs nothing, so that deposits at the same time cannot use up a budget without any of them
// being stored.
func (a *Admission) chargeDeposit(r *http.Request) error {
	info := request.Of(r)
	receipt, err := a.budgets.Take(a.classFor(ratelimit.Deposit, info.Source), payer(info.Source), minDeposit)
	if err != nil {
		return refusal(err, api.HasBody(r))
	}
	if err := receipt.Check(r.ContentLength); err != nil {
		receipt.GiveBack()
		return refusal(err, api.HasBody(r))
	}
	info.Receipt = receipt
	r.Body = &chargedBody{ReadCloser: r.Body, admission: a, receipt: receipt}
	return nil
}

// chargedBody charges the bytes of a body as it is read.
type chargedBody struct {
	io.ReadCloser
	admission *Admission
	receipt   *ratelimit.Receipt
	arrived   int64
}

// Read returns an *api.Error if a budget is used up.
func (b *chargedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.arrived += int64(n)
	if refused := b.receipt.More(b.arrived); refused != nil {
		b.admission.giveBack(b.receipt)
		return n, refusal(refused, true)
	}
	return n, err
}

// ChargeInflated charges a compressed body for the bytes that it has been decompressed to. If a budget
// refuses more, a body that has grown to more than twice its size gets nothing back, because the work is done.
func (b *chargedBody) ChargeInflated(total int64) error {
	if refused := b.receipt.More(total); refused != nil {
		if total <= 2*b.arrived {
			b.admission.giveBack(b.receipt)
		}
		return refusal(refused, true)
	}
	return nil
}

// circuitLimit limits how many Tor circuits make their first call in a window. A new circuit costs an
// attacker almost nothing and has budgets of its own, so only the number of new circuits
// distinguishes a flood from many clients. Known circuits are not affected.
type circuitLimit struct {
	firstCalls *ratelimit.Limiter

	mu    sync.Mutex // guards known
	known *simplelru.LRU[netip.Prefix, struct{}]
}

// firstCall is the class of a circuit's first call.
const firstCall ratelimit.Class = "first call"

func newCircuitLimit(o Options) *circuitLimit {
	budget := ratelimit.Budget{PerSource: o.CircuitsPerWindow, Global: o.CircuitsPerWindow, Window: o.Window}
	known, err := simplelru.NewLRU[netip.Prefix, struct{}](o.MaxSources, nil)
	if err != nil {
		panic(err) // MaxSources is below one, which the settings do not allow
	}
	return &circuitLimit{
		firstCalls: ratelimit.New(ratelimit.Options{Budgets: map[ratelimit.Class]ratelimit.Budget{firstCall: budget}, MaxSources: 1}),
		known:      known,
	}
}

// admit returns a *ratelimit.Refusal for a new circuit above the limit. It admits every request that
// names no circuit.
func (c *circuitLimit) admit(from source.Source) error {
	if c == nil || !from.Onion || !from.Known() {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, known := c.known.Get(from.Key); known {
		return nil
	}
	if _, err := c.firstCalls.Take(firstCall, ratelimit.Source{}, 1); err != nil {
		return err
	}
	c.known.Add(from.Key, struct{}{})
	return nil
}

// Quota is how many of something may exist at the same time for all clients: live challenges, or
// fetches that wait for mail. The read budget alone would let one client use them all.
type Quota int

// Limits returns the limits that apply to what r asks for. A source gets a tenth of the quota, its
// network four tenths, as with the budgets, and all clients that come through Tor together half.
// Other clients whose address identifies no source share the whole quota.
func (q Quota) Limits(r *http.Request) (limits []quota.Limit) {
	from := request.Of(r).Source
	if from.Known() {
		limits = append(limits, quota.Limit{Name: from.Key.String(), Max: q.tenths(1)})
	}
	if from.Network.IsValid() {
		limits = append(limits, quota.Limit{Name: "within " + from.Network.String(), Max: q.tenths(4)})
	}
	if from.Onion {
		limits = append(limits, quota.Limit{Name: from.Listener, Max: max(int64(q)/2, 1)})
	}
	return limits
}

// tenths returns n tenths of the quota, rounded up.
func (q Quota) tenths(n int64) int64 { return (int64(q)*n + 9) / 10 }
