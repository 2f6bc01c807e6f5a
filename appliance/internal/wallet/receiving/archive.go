package receiving

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
)

// archiveTarget is the name of a relay's own archive in its reports.
const archiveTarget = "the archive here"

// keepsArchive reports whether the rules at a relay put any mail into the archive there.
func keepsArchive(rules []policy.Rule, address string) bool {
	isHere := func(t policy.Target) bool {
		place := t.Describe() // without a URL, only the relay knows what the target stands for
		return !cli.IsHTTP(place) || transport.SameRelay(place, address)
	}
	archives := func(s policy.Step) bool { return s.Type == policy.Archive && slices.ContainsFunc(s.Targets, isHere) }
	return slices.ContainsFunc(rules, func(r policy.Rule) bool { return slices.ContainsFunc(r.Action.Steps, archives) })
}

// archiveNotices returns why read --archive may miss mail at a relay, and warns of newly skipped copies. isOff means that
// the relay is known to keep no archive. persona is the one whose policy decides that, or "".
func (a adviser) archiveNotices(ctx context.Context, address, persona string, isOff bool) []string {
	err := a.askForSkipped(ctx, address) // after another failure, the next read asks again
	switch {
	case isOff && wallet.IsListed(wallet.EndpointsIn(a.owner.DID()), address):
		return []string{fmt.Sprintf("%s keeps no archive for you, so --archive misses the mail that arrives there; run: holdmail policy archive%s",
			address, flag("relay", address)+flag("persona", persona)+a.ownerFlags())}
	case !isOff && errors.Is(err, client.ErrAudience):
		return []string{relayName(address) + " is not asked whether your archive lacks mail, because it does not call itself by that URL: " +
			"use its public URL, or have its operator set HOLDMAIL_PUBLIC_URL"}
	}
	return nil
}

// ownerFlags returns the flags with which another command calls a relay as this one does.
func (a adviser) ownerFlags() string {
	return flag("identity", a.flags.Identity) + flag("socks", a.flags.Socks)
}

// reportAt returns a relay's report on the owner's policies.
func (a adviser) reportAt(ctx context.Context, address string) (report status.Routes, err error) {
	bare, _ := cli.CutPersonaAt(ctx, address, a.connect)
	relay, err := a.connect(ctx, bare)
	if err != nil {
		return report, err
	}
	defer relay.HTTP.CloseIdleConnections()
	err = a.askByName(ctx, relay, address, func() (err error) {
		report, err = relay.PolicyReport(ctx, a.owner)
		return err
	})
	return report, err
}

// askForSkipped asks a relay how many copies its archive has skipped, and warns of those that no read has reported.
func (a adviser) askForSkipped(ctx context.Context, address string) error {
	report, err := a.reportAt(ctx, address)
	if err != nil {
		return err
	}
	var skipped status.Losses
	for _, t := range report.Targets {
		if t.Name == archiveTarget && t.Failed > 0 && t.LastFailure != nil {
			skipped.Refused = status.Loss{Count: t.Failed, Last: t.LastFailure.UTC()}
		}
	}
	a.losses.add(func() { a.warnOfNewLosses(address, skipped, true) })
	return nil
}
