package subscription

import (
	"crypto/sha256"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/ratelimit"
)

// The classes of what the relay sends to URLs that clients name.
const (
	codesForClient ratelimit.Class = "codes for a client"
	codesToHost    ratelimit.Class = "codes to a host"
	callsToHost    ratelimit.Class = "calls to a host"
)

// limits keep clients from using the relay against a host. They always apply.
type limits struct{ budgets *ratelimit.Limiter }

func newLimits() *limits {
	return &limits{ratelimit.New(ratelimit.Options{
		Budgets: map[ratelimit.Class]ratelimit.Budget{
			codesForClient: {PerSource: 10, Global: 300, Window: time.Hour},
			codesToHost:    {PerSource: 60, Global: 300, Window: time.Hour},
			callsToHost:    {PerSource: 120, Global: 600, Window: time.Minute},
		},
		MaxSources: 1000,
	})}
}

// code charges a code for a client that is sent to a URL.
func (l *limits) code(client source.Source, target string) error {
	receipt, err := l.budgets.Take(codesForClient, payer(client), 1)
	if err != nil {
		return err
	}
	if _, err := l.budgets.Take(codesToHost, hostOf(target), 1); err != nil {
		receipt.GiveBack()
		return err
	}
	return nil
}

// payer returns the source whose budget pays for a code. All clients that come through Tor are one
// network, because a new circuit costs an attacker almost nothing.
func payer(client source.Source) ratelimit.Source {
	if !client.Onion {
		return ratelimit.Source{Key: client.Key, Network: client.Network}
	}
	tor := netip.PrefixFrom(netip.IPv6Loopback(), 128)
	if !client.Known() {
		return ratelimit.Source{Key: tor}
	}
	return ratelimit.Source{Key: client.Key, Network: tor}
}

// call charges a call of a URL.
func (l *limits) call(target string) error {
	_, err := l.budgets.Take(callsToHost, hostOf(target), 1)
	return err
}

// hostOf returns a source that stands for the host of a URL: budgets identify sources by a prefix,
// and 128 bits of a hash are as unique as an address.
func hostOf(target string) ratelimit.Source {
	u, err := url.Parse(target)
	if err != nil {
		return ratelimit.Source{}
	}
	hash := sha256.Sum256([]byte(strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")))
	return ratelimit.Source{Key: netip.PrefixFrom(netip.AddrFrom16([16]byte(hash[:])), 128)}
}
