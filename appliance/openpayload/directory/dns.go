package directory

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/openpayload"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
)

const (
	lookupTimeout    = 10 * time.Second // the public tool waits 20 seconds for an answer
	maxLookups       = 32               // at a time; the answer to each has at most 64 KiB
	maxSourceLookups = 2                // of them for one source
)

// DNS looks up the TXT records that prove DNS personas. It trusts its resolver, and checks no DNSSEC signatures. It is
// safe for concurrent use.
type DNS struct {
	lookup func(ctx context.Context, name string) ([]string, error)
	log    *slog.Logger

	mu      sync.Mutex // guards running
	running quota.Usage
}

// NewDNS returns a DNS that asks the server at an IP address and port. If the address is "", it asks the system's resolver.
func NewDNS(server string, log *slog.Logger) *DNS {
	return &DNS{lookup: outgoing.Resolver(server).LookupTXT, log: log, running: quota.Usage{}}
}

// HiddenDNS returns a DNS that refuses all lookups, for a relay that hides its IP address. Tor carries no TXT lookup.
func HiddenDNS() *DNS { return &DNS{} }

func (n *DNS) available() error {
	if n != nil && n.lookup == nil {
		return openpayload.NotFound.Errorf("this relay calls the Internet only through Tor, which cannot look up TXT records: " +
			"its operator can enter the persona with holdmail openpayload persona add, or set HOLDMAIL_HIDE_IP=off")
	}
	if n == nil {
		return openpayload.NotFound.Errorf("this directory has only named personas: choose a name without a dot")
	}
	return nil
}

// find returns nil if a name has a TXT record with a value. Its error is the same for other values, a missing name and
// a failure, because the resolver may know private names.
func (n *DNS) find(ctx context.Context, name, value string, from storage.Source) error {
	release, err := n.admit(from)
	if err != nil {
		return err
	}
	defer release()
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	values, err := n.lookup(ctx, name+".") // the dot keeps the search domains of this machine out
	if err == nil && slices.Contains(values, value) {
		return nil
	}
	n.log.Debug("the TXT record of a DNS persona was not found", "name", name, "records", len(values), "cause", reasonOf(err))
	return openpayload.DNSVerificationFailed.Errorf("the relay does not find the TXT record of this challenge")
}

// reasonOf returns why a look-up has failed. It leaves out the server that err names, which is the system's server
// even if another one was asked.
func reasonOf(err error) string {
	if e, ok := errors.AsType[*net.DNSError](err); ok {
		return e.Err
	}
	return "no record has the value of the challenge"
}

// admit counts a look-up towards its limits until release is called.
func (n *DNS) admit(from storage.Source) (release func(), err error) {
	limits := []quota.Limit{{Name: "all", Max: maxLookups}}
	switch {
	case from.Onion:
		limits = append(limits, quota.Limit{Name: "onion", Max: maxSourceLookups})
	case from.Name != "":
		limits = append(limits, quota.Limit{Name: "source " + from.Name, Max: maxSourceLookups})
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.running.Allows(1, limits...) {
		return nil, openpayload.RateLimited.Errorf("too many DNS look-ups at a time")
	}
	n.running.Add(1, limits...)
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.running.Add(-1, limits...)
	}, nil
}
