package policycmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/policy"
)

// warnOfArchiveOnly warns of each rule that can leave mail only in an archive. p may be nil.
func warnOfArchiveOnly(p *policy.Policy) {
	if p == nil {
		return
	}
	for _, r := range p.Rules {
		if worstFate(r.Action, r.Action.Entry, map[string]fate{}) == onlyArchived {
			cli.Warn("the rule %q%s can leave mail only in an archive, where read does not look without --archive; "+
				"to get that mail into the mailbox too, let a Store step follow with the trigger Always", r.ID, scopeText(p))
		}
	}
}

// fate is what a part of a plan does with a message. A greater one is worse.
type fate int

const (
	routed       fate = iota // a Store or a Forward is reached, so the message gets into a mailbox even if that step fails
	unstored                 // all steps are archives, and fail
	onlyArchived             // all steps are archives, and one succeeds
)

// worstFate returns the worst fate of a message from a step on. known has the results so far, because paths may join.
func worstFate(plan policy.Action, step string, known map[string]fate) (worst fate) {
	isArchive := slices.ContainsFunc(plan.Steps, func(s policy.Step) bool { return s.ID == step && s.Type == policy.Archive })
	if f, ok := known[step]; ok || !isArchive {
		return f
	}
	for trigger, own := range map[string]fate{policy.Success: onlyArchived, policy.Failure: unstored} {
		fates := []fate{own}
		for _, next := range stepsAfter(plan, step, trigger, policy.Always) {
			fates = append(fates, worstFate(plan, next, known))
		}
		if !slices.Contains(fates, routed) {
			worst = max(worst, slices.Max(fates))
		}
	}
	known[step] = worst
	return worst
}

// stepsAfter returns the steps that follow a step with one of the triggers.
func stepsAfter(plan policy.Action, step string, triggers ...string) (ids []string) {
	for _, t := range plan.Transitions {
		if t.From == step && slices.Contains(triggers, t.Trigger) {
			ids = append(ids, t.To)
		}
	}
	return ids
}

// warnOfFullMailbox warns of each rule that seems to provide for a full mailbox at the account's relay. p may be nil.
func (a account) warnOfFullMailbox(p *policy.Policy) {
	if p == nil {
		return
	}
	isHere := func(t policy.Target) bool {
		return t.ServiceDID == policy.Here || wallet.IsListed([]string{a.address, a.relay.Audience}, t.Describe())
	}
	for _, r := range p.Rules {
		if backsUpMailbox(r.Action, isHere) {
			cli.Warn("the rule %q uses no standby and no Failure or Always step if your mailbox at this relay is full: "+
				"the sender gets a 429, and keeps the message or uses your fallback", r.ID)
		}
	}
}

// backsUpMailbox reports whether a plan has a standby, or a step that follows a failure, for a step that may fill the mailbox
// here during the deposit. Those are the steps that wait for no other relay.
func backsUpMailbox(plan policy.Action, isHere func(policy.Target) bool) bool {
	reached := map[string]bool{plan.Entry: true}
	for range plan.Steps { // the steps may be in any order
		for _, s := range plan.Steps {
			wanted := policy.Placement{Desired: 1, Required: 1}
			if s.Placement != nil {
				wanted = *s.Placement
			}
			if !reached[s.ID] || !mayBeAmongFirst(s, wanted, isHere) {
				continue
			}
			hasBackup := len(s.Targets) > wanted.Desired || stepsAfter(plan, s.ID, policy.Failure, policy.Always) != nil
			if hasBackup && s.Type != policy.Archive {
				return true
			}
			for _, next := range stepsAfter(plan, s.ID, policy.Success, policy.Always) {
				reached[next] = reached[next] || wanted.Required == 1
			}
		}
	}
	return false
}

// mayBeAmongFirst reports whether a step tries this relay for some messages before any target has failed.
func mayBeAmongFirst(s policy.Step, wanted policy.Placement, isHere func(policy.Target) bool) bool {
	order := s.Order("")
	place := slices.IndexFunc(order, isHere)
	if place >= 0 && wanted.Selection == policy.Weighted { // any target of a priority may be its first
		place = slices.IndexFunc(order, func(t policy.Target) bool { return t.Priority == order[place].Priority })
	}
	return place >= 0 && place < wanted.Desired
}

// tellOfRoom says what limits the copies. The other relay counts them all against the share of the network that sends them.
func (c policyCopyTo) tellOfRoom() {
	var show strings.Builder
	show.WriteString("holdmail policy show")
	for _, flag := range [][2]string{{"--relay", c.Relay}, {"--audience", *cmp.Or(c.Audience, new(""))}, {"--socks", c.Socks}, {"--identity", c.Identity}} {
		if flag[1] != "" {
			show.WriteString(" " + flag[0] + " " + terminal.ShellWord(flag[1]))
		}
	}
	cli.Tell("unread copies get only one sender's room at that relay, so a large file may not fit; to list the copies that wait, run: %s", show.String())
}

// warnOfShorterLifetime warns if the relay at address reports that it keeps mail for less time than the account's. The
// warning begins with format, which has one verb for that relay.
func (f policyFlags) warnOfShorterLifetime(ctx context.Context, own account, address, format string) {
	address, _ = cli.CutPersona(address)
	relay, err := f.clientFor(own.owner, address)
	if err != nil { // the service has no URL
		return
	}
	theirs := account{relay: relay, owner: own.owner}.lifetime(ctx)
	if ours := own.lifetime(ctx); 0 < theirs && theirs < ours {
		cli.Warn(format+": after %s instead of %s", address, lifetimeText(theirs), lifetimeText(ours))
	}
}

// lifetime returns how many seconds a relay keeps the account's mail that has no tag, or 0 if it does not say.
func (a account) lifetime(ctx context.Context) int64 {
	ceilings, err := a.relay.PolicyCeilings(ctx, a.owner.DID(), a.persona, a.owner)
	if err != nil {
		return 0
	}
	r, _ := a.policy(ctx) // without it, the ceilings still hold
	m := policy.Message{Recipient: string(a.owner.DID().Canonical())}
	return policy.Choose(&r.Record, &policy.Record{Constraints: &ceilings.Recipient}, ceilings.Relay, m).Constraints.CacheSeconds
}

// lifetimeText does not round, so that two lifetimes never look alike.
func lifetimeText(seconds int64) string {
	const day = 24 * 60 * 60
	if seconds%day == 0 {
		return fmt.Sprintf("%dd", seconds/day)
	}
	return (time.Duration(seconds) * time.Second).String()
}
