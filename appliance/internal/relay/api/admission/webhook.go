package admission

import (
	"net/http"
	"net/netip"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/storage"
)

// DeliveryClass returns the class of the deliveries to the hooks of a home computer, each of which is a source.
func DeliveryClass(computer string) ratelimit.Class { return ratelimit.Class("delivery " + computer) }

// HomeClass returns the class of the calls of a home computer.
func HomeClass(computer string) ratelimit.Class { return ratelimit.Class("home " + computer) }

// HomeCallsPerDelivery is how many calls a home computer may make for each delivery that the budget
// of its hooks allows. It is more than it needs to fetch them one by one.
const HomeCallsPerDelivery = 5

// Unauthorized charges a call that names no hook and has no valid token, as a read.
func (a *Admission) Unauthorized(r *http.Request) error {
	if a == nil {
		return nil
	}
	from := request.Of(r).Source
	if err := a.circuits.admit(from); err != nil {
		return refusal(err, api.HasBody(r))
	}
	_, err := a.take(r, a.classFor(ratelimit.Read, from), payer(from))
	return err
}

// HomeComputer charges the calls for one home computer to budgets of its own.
type HomeComputer struct {
	admission       *Admission
	deliveries, own ratelimit.Class
}

// ForComputer returns the budgets of a home computer.
func (a *Admission) ForComputer(name string) HomeComputer {
	return HomeComputer{a, DeliveryClass(name), HomeClass(name)}
}

// Delivery charges a delivery to its hook, whatever its source.
func (c HomeComputer) Delivery(r *http.Request, hook storage.Hook) (giveBack func(), err error) {
	receipt, err := c.admission.take(r, c.deliveries, ratelimit.Source{Key: hookKey(hook)})
	if err != nil || receipt == nil {
		return func() {}, err
	}
	return receipt.GiveBack, nil
}

// HomeComputer charges a call of the home computer.
func (c HomeComputer) HomeComputer(r *http.Request) error {
	_, err := c.admission.take(r, c.own, ratelimit.Source{})
	return err
}

// take charges one call. It returns a nil receipt if budgets are off.
func (a *Admission) take(r *http.Request, class ratelimit.Class, from ratelimit.Source) (*ratelimit.Receipt, error) {
	if a == nil {
		return nil, nil
	}
	receipt, err := a.budgets.Take(class, from, 1)
	if err != nil {
		return nil, refusal(err, api.HasBody(r))
	}
	return receipt, nil
}

// hookKey returns a key for a hook. Budgets identify sources by a prefix, and 128 bits of the hook's
// hash are as unique as an address.
func hookKey(hook storage.Hook) netip.Prefix {
	return netip.PrefixFrom(netip.AddrFrom16([16]byte(hook[:])), 128)
}
