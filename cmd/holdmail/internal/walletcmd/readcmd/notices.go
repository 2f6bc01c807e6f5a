package readcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/policycmd"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
)

const (
	// The time that a relay has for all questions of notices, directly and through a proxy that builds new circuits.
	noticeTimeout        = 15 * time.Second
	proxiedNoticeTimeout = time.Minute
	// onlyForOwners is in the error of a closed relay for a DID that is not on its list.
	onlyForOwners = "only for the owners on its list"
)

// notices asks a relay about mail that a fetch from it does not bring, and returns a warning for each kind. If sure is
// false, a call has failed and there may be more.
func (c collector) notices(ctx context.Context, address string) (notices []string, sure bool) {
	timeout := noticeTimeout
	if c.RuleFor(address).NeedsTor(cli.HostOf(address)) {
		timeout = proxiedNoticeTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	record, err := c.policyAt(ctx, address)
	refused, _ := errors.AsType[*client.Error](err)
	if refused != nil && refused.Status == http.StatusForbidden && strings.Contains(refused.Message, onlyForOwners) {
		notices = append(notices, fmt.Sprintf("%s keeps mail only for a list of owners, and refuses yours; its operator must run: sudo holdmail mailbox allow %s",
			relayName(address), c.owner.DID()))
	}
	if err == nil && !c.source.fixedRelays {
		for _, target := range c.unread(ctx, record.Policy) {
			notices = append(notices, fmt.Sprintf("%s says that your policy sends mail to %s", relayName(address),
				policycmd.UnreadText(target, c.source.file, c.relays)))
		}
	}
	old, errOld := c.waitingForOld(ctx, address)
	return append(notices, old...), !client.Temporary(err) && errOld == nil && ctx.Err() == nil
}

// noticesOnce is like notices for a command that does not ask again.
func (c collector) noticesOnce(ctx context.Context, address string) []string {
	notices, sure := c.notices(ctx, address)
	if !sure && ctx.Err() == nil && len(c.oldIdentities()) > 0 {
		return append(notices, relayName(address)+" has not answered all questions, so it may have mail for an old address of yours; the next read asks again")
	}
	return notices
}

// policyAt returns the owner's policy at a relay. If the relay is closed to the owner, the error is a 403.
func (c collector) policyAt(ctx context.Context, address string) (client.PolicyRecord, error) {
	relay, err := c.connect(ctx, address)
	if err != nil {
		return client.PolicyRecord{}, err
	}
	defer relay.HTTP.CloseIdleConnections()
	record, err := relay.Policy(ctx, c.owner.DID(), "", nil)
	if refused, ok := errors.AsType[*client.Error](err); !ok || refused.Status != http.StatusBadRequest {
		return record, err // only a closed relay wants a proof
	}
	name, err := relay.Endpoint(ctx)
	if err != nil {
		return record, err
	}
	if address == "" || c.IsHere(ctx, address) {
		relay.Audience = cmp.Or(name, policy.Here)
	}
	if relay.Audience != "" || transport.SameRelay(name, address) {
		if record, err = relay.Policy(ctx, c.owner.DID(), "", c.owner); !errors.Is(err, client.ErrAudience) {
			return record, err
		}
	}
	// A relay shows a policy only for a proof with its name. It checks the list for a delivery too, and one without an
	// endpoint goes nowhere.
	_, err = relay.Deliver(ctx, c.owner, "", nil)
	return record, err
}

// unread returns the places where a policy may leave mail, and that are none of the owner's relays by any name.
func (c collector) unread(ctx context.Context, p *policy.Policy) []string {
	places := policycmd.UnreadPlaces(p, c.relays)
	for _, address := range c.relays {
		if len(places) == 0 {
			break
		}
		relay, err := c.connect(ctx, address)
		if err != nil {
			continue
		}
		if name, err := relay.Endpoint(ctx); err == nil {
			places = slices.DeleteFunc(places, func(place string) bool { return transport.SameRelay(place, name) })
		}
		relay.HTTP.CloseIdleConnections()
	}
	// Whether the DID of a service stands for one of several relays is unknown here.
	return slices.DeleteFunc(places, func(place string) bool { return !cli.IsHTTP(place) && len(c.relays) > 1 })
}
