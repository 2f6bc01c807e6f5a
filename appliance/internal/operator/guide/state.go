package guide

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/cli/flagtype"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/status"
)

// state is what is set on a machine.
type state struct {
	config.Config
	running status.Snapshot // empty if the relay does not answer
	list    owners.List
	closed  bool

	userName    string
	identity    savedIdentity   // of the user; empty if there is none
	identityErr error           // why the user's identity file cannot be read
	earlier     []savedIdentity // that identity new --replace has set aside
	pullsHere   bool            // the user's holdmail pull calls the relay's port

	inContainer       bool           // a change is in force only after the user has restarted the container
	containerNetworks []netip.Prefix // nil if the relay has the user's own network

	hasTimer  bool // for nightly backups
	nightly   recovery.Nightly
	freeBytes int64 // on the disk of the database; -1 if unknown, or if the mail is not kept in a file
	is32Bit   bool
}

// savedIdentity is an identity file of the user.
type savedIdentity struct {
	file      string
	id        did.ID
	hasPhrase bool
}

// relay returns the address in the DID, or "".
func (i savedIdentity) relay() string {
	return cmp.Or(wallet.EndpointsIn(i.id)...)
}

// address returns the address of the relay that reaches the most friends, or "" if none is set.
func (s state) address() string {
	if s.Endpoint() == "" {
		return ""
	}
	return s.anyAddress().URL
}

// anyAddress is like address, and falls back to where the relay listens.
func (s state) anyAddress() status.Address { return relaycli.ForSenders(s.Config, s.running) }

// isAddressed reports whether the user's DID contains the relay's address, or another of its domains.
func (s state) isAddressed() bool { return s.endpointInDID() != "" }

// endpointInDID returns this relay's endpoint as the user's DID spells it, or "".
func (s state) endpointInDID() string {
	for _, endpoint := range wallet.EndpointsIn(s.identity.id) {
		if wallet.IsListed(append(s.FurtherEndpoints(), s.address()), endpoint) {
			return endpoint
		}
	}
	return ""
}

// isGivenOut reports whether a DID of the user, or of an owner on the list, contains the public URL.
func (s state) isGivenOut() bool {
	ids := append(slices.Collect(s.list.All()), s.identity.id)
	for _, old := range s.earlier {
		ids = append(ids, old.id)
	}
	return slices.ContainsFunc(ids, func(id did.ID) bool { return wallet.IsListed(wallet.EndpointsIn(id), s.Endpoint()) })
}

// rings reports whether the list has a URL to call when mail for an identity arrives.
func (s state) rings(i savedIdentity) bool { return s.list.URL(string(i.id.Canonical())) != "" }

// hasGivenUp reports whether an endpoint was the relay's public URL, or a place where it listened, and no longer is.
func (s state) hasGivenUp(endpoint string, before state) bool {
	if transport.SameRelay(endpoint, before.Endpoint()) {
		return !transport.SameRelay(endpoint, s.Endpoint())
	}
	isIt := func(a status.Address) bool { return transport.SameRelay(endpoint, a.URL) }
	return slices.ContainsFunc(before.running.Addresses, isIt) && len(s.running.Addresses) > 0 && !slices.ContainsFunc(s.running.Addresses, isIt)
}

// isSecure reports whether an address has HTTPS, or is an onion address.
func isSecure(address string) bool {
	return strings.HasPrefix(address, "https:") || status.KindOf(address) == status.Onion
}

// hasCountedMail reports whether the relay runs, and its figures include all mail.
func (s state) hasCountedMail() bool {
	return !s.running.Time.IsZero() && !s.running.Store.Failing && !s.running.Store.Partial
}

// holdsMail reports whether the relay has reported any mail.
func (s state) holdsMail() bool {
	hasPayloads := s.running.OpenPayload != nil && s.running.OpenPayload.Bytes > 0
	return s.running.Store.Messages > 0 || hasPayloads
}

// isSet reports whether the owner has given a setting a value.
func (s state) isSet(name string) bool {
	return slices.ContainsFunc(s.Settings, func(v config.Setting) bool { return v.Name == name && v.From != config.FromDefault })
}

// isSetOutside reports whether a setting has its value from a flag or the environment, which config set does not change.
func (s state) isSetOutside(name string) bool {
	return slices.ContainsFunc(s.Settings, func(v config.Setting) bool { return v.Name == name && isOutside(v.From) })
}

func isOutside(source string) bool {
	return source == config.FromFlag || source == config.FromEnvironment
}

// given returns the value that the settings file gives a setting, or "".
func (s state) given(name string) (value string) {
	for _, v := range s.Settings {
		if v.Name == name && v.From != config.FromDefault && !isOutside(v.From) {
			value = v.Value
		}
	}
	return value
}

// addOutsideSettings counts what the running relay has from its unit or its flags as set, and takes the lifetimes
// and the limits from there.
func (s *state) addOutsideSettings(inForce []control.Setting) {
	parse := func(text, bareUnit string) time.Duration {
		text, _ = spelling.UnambiguousAge(text) // the relay takes months
		var d flagtype.Duration
		if d.UnmarshalText([]byte(text)) != nil {
			_ = d.UnmarshalText([]byte(text + bareUnit)) // the relay has accepted it
		}
		return time.Duration(d)
	}
	limits := map[string]*int64{
		uploadLimit: &s.UploadLimit, mailboxLimit: &s.Caps.RecipientBytes, totalLimit: &s.Caps.TotalBytes,
		memoryLimit: &s.MemoryBudget, sourceLimit: &s.DepositPerSource, commonLimit: &s.DepositGlobal, torLimit: &s.Onion.DepositGlobal,
	}
	for _, v := range inForce {
		if !isOutside(v.From) {
			continue
		}
		s.Settings = append(s.Settings, config.Setting{Name: v.Name, Value: v.Value, From: v.From})
		switch v.Name {
		case ownerTTL:
			s.OwnerTTL = parse(v.Value, "s")
		case messageTTL:
			s.MessageTTL = parse(v.Value, "ms")
		}
		if limit := limits[v.Name]; limit != nil {
			_ = (*flagtype.Size)(limit).UnmarshalText([]byte(v.Value)) // the relay has accepted it
		}
	}
}
