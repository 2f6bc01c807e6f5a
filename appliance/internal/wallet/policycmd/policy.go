// Package policycmd has the sub-commands of holdmail policy, which edit and explain the delivery policy at a relay.
//
// It carries out no policy: the relay does.
package policycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/policy"
)

// Policies are the sub-commands of holdmail policy.
type Policies struct {
	CopyTo    policyCopyTo    `cmd:"" help:"Give another relay a copy of each message."`
	ForwardTo policyForwardTo `cmd:"" help:"Forward all mail to another relay, because you have moved there."`
	Archive   policyArchive   `cmd:"" help:"Keep a copy of each message in an archive, even after you have fetched it."`
	Refuse    policyRefuse    `cmd:"" help:"Refuse messages that their sender has marked with a certain label (tag), such as ads."`
	None      policyNone      `cmd:"" help:"Remove all rules: mail goes into the mailbox and nowhere else."`
	Show      policyShow      `cmd:"" help:"Show what happens to your mail."`
	Explain   policyExplain   `cmd:"" help:"Show what would happen to one message, and why."`
	Set       policySet       `cmd:"" help:"Set a policy that you have written yourself."`
	Check     policyCheck     `cmd:"" help:"Check a policy in a file, without a relay."`
}

// Help is shown below the summary of the command.
func (Policies) Help() string {
	return `For example:

    holdmail policy copy-to https://friend.example
    holdmail policy refuse --tag ads
    holdmail policy show`
}

// policyFlags find the policy of an identity.
type policyFlags struct {
	Relay    string  `placeholder:"URL" relay:"" help:"URL of the relay that has your mailbox; the default is the first relay of your address if \"holdmail identity relays\" lists it, and otherwise the first of that list${orElseHere}."`
	Socks    string  `placeholder:"HOST:PORT" help:"SOCKS5 proxy for relays outside your network. Without it, an onion address is called through Tor."`
	Identity string  `placeholder:"FILE" help:"Identity file; the default is ${folder}identity.json."`
	Audience *string `placeholder:"URL" relay:"" help:"Public URL of the relay that has your mailbox, if you reach it through a different URL."`
	Persona  string  `placeholder:"NAME" help:"Use the policy of this persona instead of your main policy. A persona, such as work, is a second address for your mailbox."`
}

func (f policyFlags) Validate() error {
	if f.Persona != "" {
		if _, err := policy.ParsePersona(f.Persona); err != nil {
			return fmt.Errorf("--persona: %w", err)
		}
	}
	return wallet.CheckAudience(f.Audience)
}

// account is an owner at the relay that has its mailbox.
type account struct {
	relay   *client.Client
	address string // of the relay
	owner   *identity.Identity
	persona string // "" for the owner itself
}

// open returns the account that the flags describe.
func (f policyFlags) open(ctx context.Context) (a account, err error) {
	if a.owner, err = wallet.OpenIdentity(f.Identity, notice.Print); err != nil {
		return a, err
	}
	if f.Persona != "" {
		if a.persona, err = policy.ParsePersona(f.Persona); err != nil {
			return a, err
		}
	}
	a.relay, a.address, err = f.connect(ctx, a.owner)
	if persona := f.impliedPersona(a); persona != "" && err == nil {
		cli.Tell("your address uses the persona %s, whose rules come before this main policy; for those, add --persona %[1]s", persona)
	}
	return a, err
}

// impliedPersona returns the persona in the URL of the owner's relay, or in the owner's address at that relay. With
// --persona it returns "".
func (f policyFlags) impliedPersona(a account) string {
	relay := cmp.Or(f.Relay, mainRelay(a.owner))
	for _, address := range append([]string{relay}, wallet.EndpointsIn(a.owner.DID())...) {
		if _, persona := cli.CutPersona(address); persona != "" && f.Persona == "" && address != a.address && transport.SameRelay(address, relay) {
			return persona
		}
	}
	return ""
}

// connect returns a client for the relay that has the mailbox of owner, and its address. owner may be
// nil.
func (f policyFlags) connect(ctx context.Context, owner *identity.Identity) (*client.Client, string, error) {
	url := f.Relay
	if url == "" && owner != nil {
		url = mainRelay(owner)
	}
	url, persona := cli.CutPersonaAt(ctx, url, func(ctx context.Context, url string) (*client.Client, error) {
		relay, _, err := f.connectTo(ctx, owner, url)
		return relay, err
	})
	if above, mayBePersona := cutAs(url); persona == "" && mayBePersona {
		if relay, address, err := f.connectTo(ctx, owner, above); err == nil {
			if name, err := relay.Endpoint(ctx); err == nil && name != url {
				return relay, address, nil
			}
		}
	}
	return f.connectTo(ctx, owner, url)
}

// cutAs returns a URL without its end /as/NAME. Below any base path, that is a persona if a relay of another name
// answers above it.
func cutAs(url string) (above string, found bool) {
	return strings.CutSuffix(strings.TrimRight(url, "/"), "/as/"+path.Base(url))
}

// connectTo is connect for a URL without a persona, or "" for the relay of this machine.
func (f policyFlags) connectTo(ctx context.Context, owner *identity.Identity, url string) (*client.Client, string, error) {
	flags := cli.RelayFlags{URL: url}
	address, err := flags.Address()
	if err != nil {
		return nil, "", err
	}
	relay, err := f.clientFor(owner, address)
	if flags.URL == "" && f.Socks == "" {
		relay, err = flags.Client() // knows the way to the relay of this machine
	} else if owner != nil && wallet.IsOwnRelay(owner, flags.URL) {
		relay, err = wallet.NetworkOf(owner, f.Socks).Relay(ctx, address)
	}
	if err != nil {
		return nil, "", err
	}
	switch {
	case f.Audience != nil:
		relay.Audience = cli.AudienceAt(ctx, relay, *f.Audience)
	case cli.IsThisMachine(cli.HostOf(address)):
		// A relay on this machine may say its public name, or that it has none: it is the owner's.
		if owner != nil {
			cli.CallByOnionName(ctx, relay, cmp.Or(wallet.EndpointsIn(owner.DID())...))
		}
		relay.Audience, err = relay.Endpoint(ctx)
		relay.Audience = cmp.Or(relay.Audience, policy.Here)
	}
	return relay, address, cli.CallError(cli.Interrupted(ctx, err))
}

// mainRelay returns the relay to which senders write first, if it is listed, and otherwise the first that is listed, or "".
func mainRelay(owner *identity.Identity) string {
	listed, first := wallet.RelaysOf(owner), cmp.Or(wallet.EndpointsIn(owner.DID())...)
	if i := slices.IndexFunc(listed, func(relay string) bool { return transport.SameRelay(relay, first) }); i >= 0 {
		return listed[i]
	}
	return cmp.Or(listed...)
}

// clientFor returns a client for the relay at address. It uses the SOCKS proxy only for relays outside
// the local network.
func (f policyFlags) clientFor(owner *identity.Identity, address string) (*client.Client, error) {
	flags := cli.RelayFlags{URL: address, Socks: f.Socks, OnlyOnion: wallet.HasOnlyOnion(owner)}
	if transport.IsDirect(address) {
		flags.Socks = ""
	}
	return flags.Client()
}

// policy returns what is set at the relay.
func (a account) policy(ctx context.Context) (client.PolicyRecord, error) {
	r, err := a.relay.Policy(ctx, a.owner.DID(), a.persona, a.owner)
	return r, policyError(cli.Interrupted(ctx, err))
}

// policyToChange is like policy, and returns an empty record in place of a damaged one.
func (a account) policyToChange(ctx context.Context) (client.PolicyRecord, error) {
	r, err := a.relay.Policy(ctx, a.owner.DID(), a.persona, a.owner)
	if refused, ok := errors.AsType[*client.Error](err); ok && refused.Code == policyDamaged {
		fmt.Fprintln(os.Stderr, "The policy at the relay was damaged. None of its rules and limits are kept.")
		return client.PolicyRecord{Revision: refused.Revision}, nil
	}
	return r, policyError(cli.Interrupted(ctx, err))
}

// policyDamaged is the code of the answer for a policy that the relay cannot read.
const policyDamaged = "policy_damaged"

// set replaces what is set at the relay, and prints it. A main policy also reaches the personas that follow it. r has the
// revision of the last change.
func (a account) set(ctx context.Context, r client.PolicyRecord) (err error) {
	var updates []update
	if a.persona == "" {
		if updates, err = a.updatesFor(ctx, r.Policy); err != nil {
			return err
		}
	}
	if err := a.store(ctx, r); err != nil {
		return err
	}
	for _, u := range updates {
		err = cmp.Or(err, a.apply(ctx, u))
	}
	if err != nil {
		return err
	}
	r.Revision++
	defer a.nameOtherRelays()
	defer a.tellOfReplaced(ctx, r.Policy, a.reporter(ctx))
	return a.print(ctx, r)
}

// store replaces the account's record at the relay. r has the revision of the last change.
func (a account) store(ctx context.Context, r client.PolicyRecord) error {
	r.Revision++
	err := a.relay.SetPolicy(ctx, a.owner, a.persona, r)
	return policyError(cli.Interrupted(ctx, nameTarget(err, r.Policy)))
}

// nameOtherRelays names the relays in the owner's DID that a change has not reached.
func (a account) nameOtherRelays() {
	for _, other := range wallet.EndpointsIn(a.owner.DID()) {
		names := []string{a.address, a.relay.Audience}
		if above, _ := cutAs(other); !wallet.IsListed(names, other) && !wallet.IsListed(names, above) {
			cli.Tell("your address names another relay, which keeps its own policy; to change that one, use --relay %s", terminal.ShellWord(other))
		}
	}
}

// nameTarget returns err. If it says that a target of p cannot be used, it names the relay that the target
// stands for, instead of the place in the policy.
func nameTarget(err error, p *policy.Policy) error {
	refused, ok := errors.AsType[*client.Error](err)
	if !ok || p == nil {
		return err
	}
	path, reason, _ := strings.Cut(refused.Message, ": ")
	for i, rule := range p.Rules {
		for j, step := range rule.Action.Steps {
			for k, target := range step.Targets {
				if path == fmt.Sprintf("/policy/ruleset/%d/action/steps/%d/targets/%d", i, j, k) {
					named := *refused
					named.Message = placeText(target) + ": " + reason
					return &named
				}
			}
		}
	}
	return err
}

// policyError adds to an error of a relay what the user can do.
func policyError(err error) error {
	refused, ok := errors.AsType[*client.Error](err)
	switch {
	case errors.Is(err, client.ErrAudience):
		return fmt.Errorf("%w. If you do not reach the relay through its public URL, add --audience with the public URL. If the relay has none, set HOLDMAIL_PUBLIC_URL at the relay", err)
	case !ok:
	case refused.Code == "policy_revision_conflict":
		return cli.Temporary(errors.New("another client changed the policy at the same time: run the command again"))
	case refused.Code == policyDamaged:
		return errors.New(`the policy is damaged at the relay, and is ignored: mail is kept there as if there were none. ` +
			`Its owner can set it again, or remove it with "holdmail policy none"`)
	case isUnknownCall(err):
		return errors.New("this relay does not support delivery policies: it needs a newer version of holdmail, " +
			"or the URL no longer leads to a relay. Check the URL, and the proxy that serves it")
	}
	return cli.CallError(err)
}
