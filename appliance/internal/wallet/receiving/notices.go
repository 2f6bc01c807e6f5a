package receiving

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/policy"
)

const (
	// The time that a relay has for all questions of notices, directly and through a proxy that builds new circuits.
	directNoticeTimeout  = 15 * time.Second
	proxiedNoticeTimeout = 90 * time.Second
)

// adviser asks relays about mail that a fetch does not bring, and words the warnings: of losses, of policies that send mail
// elsewhere, of the archive, and of mail for old addresses.
type adviser struct {
	account
	// refused, unless it is nil, learns when a relay has last refused mail for lack of room.
	refused     func(relay *client.Client, last time.Time)
	losses      *lossQueue // nil warns of losses at once
	isUnhurried bool       // nobody waits for its questions
	isOld       bool       // the owner was set aside for the identity of the command
}

// noticeTimeout returns the time that a relay has for all questions of notices.
func (a adviser) noticeTimeout(address string) time.Duration {
	if a.RuleFor(address).NeedsTor(cli.HostOf(address)) {
		return proxiedNoticeTimeout
	}
	return directNoticeTimeout
}

// findings are what a relay says about mail that a fetch from it does not bring.
type findings struct {
	address       string
	notices       []string
	unread        []string      // the places where its policies may leave mail
	rules         []policy.Rule // of the main policy, and of the personas in the address
	hasShownRules bool          // no call for them has failed
}

// noticesOf returns the warnings for the findings at some relays. All unread places share one, because its command
// replaces the whole list of relays.
func (a adviser) noticesOf(all ...findings) (notices []string) {
	var sources, places []string
	for _, f := range all {
		notices = append(notices, f.notices...)
		if len(f.unread) > 0 {
			sources = append(sources, relayName(f.address))
			places = append(places, slices.DeleteFunc(slices.Clone(f.unread), func(place string) bool { return wallet.IsListed(places, place) })...)
		}
	}
	if len(places) == 0 {
		return notices
	}
	subject := sources[0] + " says"
	if len(sources) > 1 {
		subject = strings.Join(sources, " and ") + " say"
	}
	return append(notices, subject+" that your policy sends mail to "+wallet.UnreadText(places, a.file, a.relays))
}

// notices asks a relay about mail that a fetch from it does not bring. If sure is false, a call has failed and there may
// be more.
func (a adviser) notices(ctx context.Context, address string) (_ findings, sure bool) {
	var notices, unread, old, left []string
	var errOld error
	var asking sync.WaitGroup
	asking.Go(func() { old, errOld = a.waitingForOld(ctx, address) })
	asking.Go(func() { left = a.leftHere(ctx, address) })
	record, isKnown, err := a.policyAt(ctx, address, "")
	rules, decider, missing, errPersona := a.personasAt(ctx, address)
	isArchived := keepsArchive(rules, address)
	if decider == "" {
		isArchived = isArchived || keepsArchive(rulesOf(record), address)
	}
	rules = append(rules, rulesOf(record)...)
	hasShownRules := cmp.Or(err, errPersona, ctx.Err()) == nil
	if a.flags.Archive && !client.Temporary(err) {
		notices = a.archiveNotices(ctx, address, decider, isKnown && errPersona == nil && !isArchived)
	}
	if transport.IsUnlisted(err) {
		network := transport.NewNetwork("")
		network.Notify = a.Notify
		advice := "leave it so if the key of this address may be stolen. Otherwise " + network.AllowAdvice(ctx, address, string(a.owner.DID()))
		notices = append(notices, fmt.Sprintf("%s keeps mail only for a list of owners, and refuses yours; %s", relayName(address), advice))
	}
	if err == nil && !a.hasFixedRelays() {
		unread = a.unread(ctx, &policy.Policy{Rules: rules})
	}
	asking.Wait()
	found := findings{address, slices.Concat(notices, missing, old, left), unread, rules, hasShownRules}
	return found, !client.Temporary(err) && cmp.Or(errOld, errPersona, ctx.Err()) == nil
}

// personasAt returns the rules of the personas that the owner's DID names at a relay, and a notice for each that does not
// exist there. decider is a persona with a rule that matches all mail, or "". The error is from a call that may succeed later.
func (a adviser) personasAt(ctx context.Context, address string) (rules []policy.Rule, decider string, notices []string, failed error) {
	for _, endpoint := range wallet.EndpointsIn(a.owner.DID()) {
		_, persona := cli.CutPersona(endpoint)
		if persona == "" || !transport.SameRelay(endpoint, address) {
			continue
		}
		switch record, isKnown, err := a.policyAt(ctx, address, persona); {
		case client.Temporary(err):
			failed = err
		case err == nil && isKnown && record.Revision == 0:
			if _, persona := cli.CutPersonaAt(ctx, endpoint, a.connect); persona != "" {
				notices = append(notices, wallet.MissingPersonaText(endpoint, a.file, a.flags.Socks))
			}
		default:
			rules = append(rules, rulesOf(record)...)
			if slices.ContainsFunc(rulesOf(record), func(r policy.Rule) bool { return len(r.Conditions) == 0 }) {
				decider = persona
			}
		}
	}
	return rules, decider, notices, failed
}

func rulesOf(r client.PolicyRecord) []policy.Rule {
	if r.Policy == nil {
		return nil
	}
	return r.Policy.Rules
}

// startNotices asks for notices during a fetch, for a command that does not ask again. Call finish when the fetch has
// ended. The time limit begins only then, because the fetch may fill the line. After a failed fetch there are no notices.
func (a adviser) startNotices(ctx context.Context, address string) (finish func(fetched bool) findings) {
	limited, stop := context.WithCancel(ctx)
	var found findings
	var sure bool
	var asking sync.WaitGroup
	asking.Go(func() { found, sure = a.notices(limited, address) })
	return func(fetched bool) findings {
		defer stop()
		if !fetched {
			stop()
			asking.Wait()
			return findings{}
		}
		defer time.AfterFunc(a.noticeTimeout(address), stop).Stop()
		asking.Wait()
		if !sure && ctx.Err() == nil && len(a.oldIdentities()) > 0 {
			found.notices = append(found.notices, relayName(address)+" has not answered all questions, so it may have mail for an old address of yours; the next read asks again")
		}
		return found
	}
}

// policyAt returns the policy of the owner or of a persona at a relay, if the relay tells it. If the relay is closed to the
// owner, the error is a 403.
func (a adviser) policyAt(ctx context.Context, address, persona string) (record client.PolicyRecord, isKnown bool, err error) {
	above, _ := cli.CutPersona(address)
	record, isKnown, err = a.askForPolicy(ctx, above, persona)
	if isKnown && err != nil && above != address { // after a 404, address may be the relay's own URL
		return a.askForPolicy(ctx, address, persona)
	}
	return record, isKnown, err
}

// askForPolicy is policyAt for the relay's own URL.
func (a adviser) askForPolicy(ctx context.Context, address, persona string) (record client.PolicyRecord, isKnown bool, err error) {
	relay, err := a.connect(ctx, address)
	if err != nil {
		return record, false, err
	}
	defer relay.HTTP.CloseIdleConnections()
	if !a.isUnhurried {
		relay = relay.Eager()
	}
	err = a.askByName(ctx, relay, address, func() (err error) {
		record, err = relay.Policy(ctx, a.owner.DID(), persona, a.owner)
		return err
	})
	if errors.Is(err, client.ErrAudience) {
		return record, false, transport.AskIfListed(ctx, relay, a.owner)
	}
	refused, ok := errors.AsType[*client.Error](err)
	return record, err == nil || ok && refused.Status == http.StatusNotFound, err // an older relay has no policies
}

// askByName makes a call whose proof must name the relay. The relay of this machine may have any name, or none. So
// may an archive on loopback, as for the command policy, which has set it up.
func (a adviser) askByName(ctx context.Context, relay *client.Client, address string, call func() error) error {
	err := call()
	isOwn := address == "" || a.flags.Archive && cli.IsThisMachine(cli.HostOf(address))
	if !errors.Is(err, client.ErrAudience) || !isOwn && !a.IsHere(ctx, address) {
		return err
	}
	name, err := relay.Endpoint(ctx)
	if err != nil {
		return err
	}
	relay.Audience = cmp.Or(name, policy.Here)
	return call()
}

// unread returns the places where a policy may leave mail, and that are none of the owner's relays by any name.
func (a adviser) unread(ctx context.Context, p *policy.Policy) []string {
	places := wallet.UnreadPlaces(p, a.relays)
	for _, address := range a.relays {
		if len(places) == 0 {
			break
		}
		relay, err := a.connect(ctx, address)
		if err != nil {
			continue
		}
		if name, err := relay.Endpoint(ctx); err == nil {
			places = slices.DeleteFunc(places, func(place string) bool { return transport.SameRelay(place, name) })
		}
		relay.HTTP.CloseIdleConnections()
	}
	// Whether the DID of a service stands for one of several relays is unknown here.
	return slices.DeleteFunc(places, func(place string) bool { return !cli.IsHTTP(place) && len(a.relays) > 1 })
}

// leftHere returns a notice if address is at an earlier domain of this machine's relay and leads to another relay, while
// the relay here has mail for the owner that this read does not fetch.
func (a adviser) leftHere(ctx context.Context, address string) []string {
	main := a.SuccessorOf(address)
	isHere := func(relay string) bool { return a.IsHere(ctx, relay) }
	if main == "" || !isHere(main) || slices.ContainsFunc(a.relays, isHere) {
		return nil
	}
	local, err := a.connect(ctx, main)
	if err != nil {
		return nil
	}
	if found, _ := a.peek(ctx, local); !found || !a.LeadsElsewhere(ctx, address) {
		return nil
	}
	command := wallet.OldIdentity{Identity: a.owner, File: a.file}.Command(main, a.flags.Socks)
	return []string{address + " leads to another relay now, and mail for you still waits at the relay of this machine; to get it, run: " + command}
}

// maxOldAtOnce is for how many old identities one relay is asked at the same time.
const maxOldAtOnce = 4

// errFound ends a fetch at its first message.
var errFound = errors.New("there is a message")

// savedForOld returns a notice for each old identity with mail that was fetched and never printed.
func (a adviser) savedForOld() (notices []string) {
	for _, old := range a.oldIdentities() {
		if old.AgreementKey() != nil && inbox.Inbox(wallet.MailOf(old.File)).HasNew() {
			notices = append(notices, "mail for an old address of yours was saved and not printed; to see it, run: "+old.Command("", a.flags.Socks))
		}
	}
	return notices
}

// waitingForOld returns a notice for each old identity that has mail at a relay, if that is one of the owner's. The
// error is that of a call that failed.
func (a adviser) waitingForOld(ctx context.Context, address string) (notices []string, failed error) {
	if a.hasFixedRelays() && !wallet.IsListed(wallet.RelaysOf(a.owner), address) {
		return nil, nil
	}
	olds := a.oldIdentities()
	found, errs := make([]bool, len(olds)), make([]error, len(olds))
	var asking errgroup.Group
	asking.SetLimit(maxOldAtOnce)
	for i, old := range olds {
		asking.Go(func() error {
			found[i], errs[i] = a.hasMail(ctx, address, old)
			return nil
		})
	}
	asking.Wait()
	for i, old := range olds {
		switch err := errs[i]; {
		case found[i]:
			notices = append(notices, fmt.Sprintf("mail for an old address of yours waits at %s; to get it, run: %s", relayName(address), old.Command(address, a.flags.Socks)))
		case errors.Is(err, client.ErrAudience) && wallet.IsListed(wallet.RelaysOf(old.Identity), address):
			notices = append(notices, fmt.Sprintf("%s is not asked about mail for an old address of yours, because it does not call itself by that URL: "+
				"its operator must set HOLDMAIL_PUBLIC_URL; until then, run from time to time: holdmail read%s --relay %s",
				address, old.Flags(a.flags.Socks), terminal.ShellWord(address)))
		case client.Temporary(err):
			failed = err
		}
	}
	return notices, failed
}

// hasMail reports whether a relay has mail for an old identity, and leaves it there as unread. It warns of new losses.
// The call shares neither a connection nor a Tor circuit with those of another identity.
func (a adviser) hasMail(ctx context.Context, address string, old wallet.OldIdentity) (bool, error) {
	a.Network = a.Apart().OfOnion(wallet.HasOnlyOnion(old.Identity))
	relay, err := a.connect(ctx, address)
	if err != nil {
		return false, err
	}
	// The relay must not get a proof that it could use at another relay of the old identity.
	theirs := wallet.RelaysOf(old.Identity)
	relay.NamedOnly = address != "" && !cli.IsThisMachine(cli.HostOf(address)) && (len(theirs) != 1 || !wallet.IsListed(theirs, address))
	ofOld := adviser{owner: old.Identity, inbox: inbox.Inbox(wallet.MailOf(old.File)), file: old.File, isOld: true, losses: a.losses,
		Notify: a.Notify}
	if a.known != nil {
		ofOld.known = &knownFiles{losses: a.known.losses}
	}
	return ofOld.peek(ctx, ofOld.withLosses(relay, address))
}

// peek reports whether a relay has mail for the owner, other than the parts that a read has left there. The mail stays
// unread. It is the last use of the client.
func (a adviser) peek(ctx context.Context, relay *client.Client) (bool, error) {
	defer relay.HTTP.CloseIdleConnections()
	relay.Peek = true
	relay.MaxEnvelope = 1 << 10 // the beginning of an envelope is enough
	var saved []string
	for _, p := range a.inbox.Mailboxes().Left(a.mailboxAt(relay)).Parts {
		saved = append(saved, p.RelayID)
	}
	err := relay.WithSaved(saved, func(int64) {}).FetchEach(ctx, a.owner, 0, func(m client.Message) error {
		if m.Envelope == "" && slices.Contains(saved, m.ID) {
			return nil
		}
		return errFound
	})
	if errors.Is(err, errFound) || errors.Is(err, client.ErrTooLong) {
		return true, nil
	}
	return false, err
}
