package appliance

import (
	"maps"
	"time"

	"github.com/holdmail/holdmail/appliance/admission"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/storage/redis"
)

// newAdmission returns the budgets of all calls. Relays that are peers share them. It returns nil, which
// charges nothing, if they are off.
func newAdmission(c config.Config, peers *redis.Peers) *admission.Admission {
	if !c.RateLimit {
		return nil
	}
	o := admissionOptions(c)
	if peers != nil {
		o.Counter = peers
	}
	return admission.New(o)
}

// admissionOptions returns the budget of every class of calls. A quarter of each is reserved for clients that spend
// little. Each home computer has budgets of its own. Several relays have the same numbers for different Tor circuits.
func admissionOptions(c config.Config) admission.Options {
	budgets := map[ratelimit.Class]ratelimit.Budget{
		ratelimit.Read:                       {PerSource: c.ReadPerSource, Global: c.ReadGlobal, Reserve: c.ReadGlobal / 4, Window: c.RateWindow},
		ratelimit.Deposit:                    {PerSource: c.DepositPerSource, Global: c.DepositGlobal, Reserve: c.DepositGlobal / 4, Window: c.RateWindow},
		admission.ByOnion(ratelimit.Read):    {PerSource: c.ReadPerSource, Global: c.Onion.ReadGlobal, Reserve: c.Onion.ReadGlobal / 4, Window: c.RateWindow, OwnSources: true},
		admission.ByOnion(ratelimit.Deposit): {PerSource: c.DepositPerSource, Global: c.Onion.DepositGlobal, Reserve: c.Onion.DepositGlobal / 4, Window: c.RateWindow, OwnSources: true},
	}
	if c.NodeURL != "" {
		maps.Copy(budgets, nodeBudgets(budgets))
	}
	home := admission.HomeCallsPerDelivery * c.Webhook.Rate
	for _, setup := range c.Webhook.Setups {
		budgets[admission.DeliveryClass(setup.KeyID())] = ratelimit.Budget{PerSource: c.Webhook.RatePerHook, Global: c.Webhook.Rate, Reserve: c.Webhook.Rate / 4, Window: time.Minute}
		budgets[admission.HomeClass(setup.KeyID())] = ratelimit.Budget{PerSource: home, Global: home, Window: time.Minute}
	}
	if c.OpenPayload.On {
		maps.Copy(budgets, openPayloadBudgets(c))
	}
	return admission.Options{
		Budgets:           budgets,
		MaxSources:        c.MaxSources,
		UploadLimit:       c.UploadLimit,
		CircuitsPerWindow: c.Onion.CircuitsPerWindow,
		Window:            c.RateWindow,
	}
}

// nodeClass begins the names of the classes that calls to an Archon node are charged to.
const nodeClass ratelimit.Class = "node "

// nodeCallsPerRead is how many calls to the node a client may make for each read. A wallet looks up two DIDs
// for each message, so the default of 300 reads lets it read 1,000 messages at once and make other calls too.
const nodeCallsPerRead = 10

// nodeBudgets returns the budgets for calls to an Archon node, which follow those for mail.
func nodeBudgets(mail map[ratelimit.Class]ratelimit.Budget) map[ratelimit.Class]ratelimit.Budget {
	times := func(n int64, b ratelimit.Budget) ratelimit.Budget {
		b.PerSource, b.Global, b.Reserve = n*b.PerSource, n*b.Global, n*b.Reserve
		return b
	}
	all := map[ratelimit.Class]ratelimit.Budget{}
	for class, n := range map[ratelimit.Class]int64{ratelimit.Read: nodeCallsPerRead, ratelimit.Deposit: 1} {
		all[nodeClass+class] = times(n, mail[class])
		all[admission.ByOnion(nodeClass+class)] = times(n, mail[admission.ByOnion(class)])
	}
	return all
}
