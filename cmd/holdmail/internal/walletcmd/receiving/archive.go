package receiving

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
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
func (c collector) archiveNotices(ctx context.Context, address, persona string, isOff bool) []string {
	err := c.askForSkipped(ctx, address) // after another failure, the next read asks again
	switch {
	case isOff && wallet.IsListed(wallet.EndpointsIn(c.owner.DID()), address):
		return []string{fmt.Sprintf("%s keeps no archive for you, so --archive misses the mail that arrives there; run: holdmail policy archive%s",
			address, flag("relay", address)+flag("persona", persona)+c.ownerFlags())}
	case !isOff && errors.Is(err, client.ErrAudience):
		return []string{relayName(address) + " is not asked whether your archive lacks mail, because it does not call itself by that URL: " +
			"use its public URL, or have its operator set HOLDMAIL_PUBLIC_URL"}
	}
	return nil
}

// warnOfEmptyArchive warns if the successful fetches of --archive have found nothing.
func (c collector) warnOfEmptyArchive() {
	if c.read.Archive && c.cursors.isEmpty() {
		c.Warnings.Warn("the archive is empty: it has copies only of mail that arrives after \"holdmail policy archive\"")
	}
}

// ownerFlags returns the flags with which another command calls a relay as this one does.
func (c collector) ownerFlags() string {
	return flag("identity", c.read.Identity) + flag("socks", c.read.Socks)
}

// askForSkipped asks a relay how many copies its archive has skipped, and warns of those that no read has reported.
func (c collector) askForSkipped(ctx context.Context, address string) error {
	bare, _ := cli.CutPersonaAt(ctx, address, c.connect)
	relay, err := c.connect(ctx, bare)
	if err != nil {
		return err
	}
	defer relay.HTTP.CloseIdleConnections()
	var report status.Routes
	err = c.askByName(ctx, relay, address, func() (err error) {
		report, err = relay.PolicyReport(ctx, c.owner)
		return err
	})
	if err != nil {
		return err
	}
	var skipped status.Losses
	for _, t := range report.Targets {
		if t.Name == archiveTarget && t.Failed > 0 && t.LastFailure != nil {
			skipped.Refused = status.Loss{Count: t.Failed, Last: t.LastFailure.UTC()}
		}
	}
	c.losses.add(func() { c.warnOfNewLosses(address, skipped, true) })
	return nil
}
