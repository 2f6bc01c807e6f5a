package guide

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/owners"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/admin/recovery"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/admin/relaycli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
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

// isSet reports whether the owner has given a setting a value.
func (s state) isSet(name string) bool {
	return slices.ContainsFunc(s.Settings, func(v config.Setting) bool { return v.Name == name && v.From != config.FromDefault })
}
