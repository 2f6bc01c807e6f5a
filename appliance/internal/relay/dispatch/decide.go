package dispatch

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/storage"
)

// maxMailboxesPerRead is for how many mailboxes the policies are in memory at the same time. Most envelopes have
// fewer recipients, and need one read transaction.
const maxMailboxesPerRead = 32

// incoming is an envelope that arrives.
type incoming struct {
	mailbox.Labels
	size int64
	hash func() string // names the envelope for policy.Step.Order
}

// Decide implements mailbox.Policies. It runs each plan as far as this relay can do that by itself.
func (s *Service) Decide(ctx context.Context, packed []byte, labels mailbox.Labels, mailboxes []string, charge func(bytes int64) error) ([]mailbox.Decision, error) {
	e := incoming{labels, int64(len(packed)), sync.OnceValue(func() string {
		sum := sha256.Sum256(packed)
		return hex.EncodeToString(sum[:])
	})}
	decisions, read := make([]mailbox.Decision, 0, len(mailboxes)), int64(0)
	for some := range slices.Chunk(mailboxes, maxMailboxesPerRead) {
		records, err := s.records(ctx, some, labels.Persona)
		if err != nil {
			return nil, err
		}
		for _, r := range slices.Concat(records...) {
			read += int64(len(r.Document))
		}
		if err := charge(read); err != nil {
			return nil, err
		}
		for i, name := range some {
			d, err := s.unlessSentBack(ctx, s.decide(e, name, records[i]), job{Mailbox: name, Tag: e.Tag}, e.hash)
			if err != nil {
				return nil, err
			}
			decisions = append(decisions, d)
		}
	}
	return decisions, nil
}

// records returns what is set for each of the mailboxes: the record of the recipient and, if persona is not
// "", the record of the persona.
func (s *Service) records(ctx context.Context, mailboxes []string, persona string) ([][]storage.PolicyRecord, error) {
	var scopes []storage.PolicyScope
	for _, name := range mailboxes {
		scopes = append(scopes, storage.PolicyScope{Recipient: name})
		if persona != "" {
			scopes = append(scopes, storage.PolicyScope{Recipient: name, Persona: persona})
		}
	}
	all, err := s.Store.Policies(ctx, scopes...)
	if err != nil {
		return nil, fmt.Errorf("reading the delivery policies: %w", err)
	}
	return slices.Collect(slices.Chunk(all, len(scopes)/len(mailboxes))), nil
}

// decide returns the decision for one mailbox, given its policy records.
func (s *Service) decide(e incoming, name string, records []storage.PolicyRecord) mailbox.Decision {
	var persona *policy.Record
	if len(records) > 1 {
		if records[1].Revision == 0 {
			return mailbox.Decision{Refused: &mailbox.Refusal{Code: mailbox.PersonaNotActive}}
		}
		persona = s.parse(storage.PolicyScope{Recipient: name, Persona: e.Persona}, records[1])
	}
	own := s.parse(storage.PolicyScope{Recipient: name}, records[0])
	c := policy.Choose(persona, own, policy.Constraints{}, policy.Message{Recipient: name, Tag: e.Tag})
	if exceeds(e.size, c.Constraints.MaxEnvelopeBytes) || exceeds(e.size, c.Constraints.MaxMessageBytes) {
		envelope, message := c.Constraints.MaxEnvelopeBytes, c.Constraints.MaxMessageBytes
		return mailbox.Decision{Refused: &mailbox.Refusal{Code: mailbox.EnvelopeTooLarge, MaxBytes: min(cmp.Or(envelope, message), cmp.Or(message, envelope))}}
	}
	ttl := c.Constraints.Retention(e.TTL)
	d := mailbox.Decision{TTL: ttl}
	if c.Rule == nil {
		return d
	}
	switch a := c.Rule.Action; a.Type {
	case policy.Reject:
		d.Refused = &mailbox.Refusal{Code: mailbox.PolicyRejected, Reason: uint16(*a.ReasonCode)}
	case policy.DeliveryPlan:
		if !e.Archive { // an archive is the end of another relay's plan
			d = Begin(a, Start{
				Mailbox: name, Tag: e.Tag, Forwarded: e.Forwarded, Copy: e.Copy,
				MaxReplicas: c.Constraints.MaxReplicas, Key: e.hash, Here: s.Directory.Here,
			})
			d.TTL = ttl
		}
	}
	return d
}

func exceeds(size, limit int64) bool { return limit > 0 && size > limit }

// Choose returns what the policies of a recipient say about a message, within the constraints of the relay. The
// persona may be "", and need not have a policy. Its policy comes from m.Operator or, if the operator has set none,
// from the recipient.
func (s *Service) Choose(ctx context.Context, persona string, relay policy.Constraints, m policy.Message) (policy.Choice, error) {
	scopes := []storage.PolicyScope{{Recipient: m.Recipient}}
	if persona != "" {
		scopes = append(scopes, storage.PolicyScope{Recipient: cmp.Or(m.Operator, m.Recipient), Persona: persona})
	}
	records, err := s.Store.Policies(ctx, scopes...)
	if err != nil {
		return policy.Choice{}, fmt.Errorf("reading the delivery policies: %w", err)
	}
	var ofPersona *policy.Record
	if persona != "" {
		ofPersona = s.parse(scopes[1], records[1])
	}
	if persona != "" && scopes[1].Recipient != m.Recipient && (ofPersona == nil || ofPersona.Policy == nil) {
		relay, m.Operator = policy.Choose(ofPersona, nil, relay, m).Constraints, ""
		return s.Choose(ctx, persona, relay, m)
	}
	return policy.Choose(ofPersona, s.parse(scopes[0], records[0]), relay, m), nil
}

// Start is what a plan needs to know about its message.
type Start struct {
	Mailbox, Tag string
	Forwarded    bool                     // the message must not be forwarded again
	MaxReplicas  int                      // 0 for no limit
	Key          func() string            // names the message for policy.Step.Order
	Here         func(policy.Target) bool // reports whether a target is this relay
	Copy         bool                     // the message must not leave this relay
}

func (m Start) reach() reach {
	switch {
	case m.Copy:
		return onlyHere
	case m.Forwarded:
		return copiesOnly
	}
	return anywhere
}

// Begin begins a plan: it decides what is stored here, and leaves the rest to a job. The decision has no TTL.
func Begin(a policy.Action, m Start) mailbox.Decision {
	order := func(step policy.Step) []policy.Target { return step.Order(m.Key()) }
	p := newPlan(a, m.MaxReplicas, order, m.Here, m.reach())
	p.advance()
	p.storeHere()
	j := job{Mailbox: m.Mailbox, Tag: m.Tag, Plan: p}
	var dead []byte
	switch {
	case p.leftOut():
		p.accept(p.find(mailboxHere))
		p.storeHere()
		dead = j.deadLetter(reasonLeftOut)
	case p.AllRoutesFailed:
		dead = j.deadLetter(reasonCopy)
	}
	d := mailbox.Decision{Away: !p.has(mailboxHere), Archive: p.has(archiveHere), DeadLetter: dead, StepsLeftOut: p.omits()}
	if len(p.due(0)) == 0 {
		return d
	}
	if d.Away {
		j.Key, j.Forwarded = sentKey(m.Mailbox, m.Key()), m.Forwarded
	}
	d.Job, d.Relays, d.Routed = j.encode(), p.relays(), p.routes()
	return d
}

// maxIgnored is how many scopes with a damaged policy are remembered.
const maxIgnored = 1000

// ignored has the scopes whose policy was found damaged, so that each is logged once and not for each message.
type ignored = lru.Cache[storage.PolicyScope, struct{}]

func newIgnored() *ignored {
	scopes, err := lru.New[storage.PolicyScope, struct{}](maxIgnored)
	if err != nil {
		panic(err) // only a size below 1 fails
	}
	return scopes
}

// parse returns what the owner has set for a scope, or nil if the record is empty. It ignores a record that this version
// cannot read, so that the owner still gets mail.
func (s *Service) parse(scope storage.PolicyScope, r storage.PolicyRecord) *policy.Record {
	record, err := parseStored(r)
	switch known := s.ignored.Contains(scope); {
	case err == nil && known: // it was replaced through another relay
		s.ignored.Remove(scope)
	case err != nil && !known:
		s.ignored.Add(scope, struct{}{})
		s.Log.Error("a delivery policy is ignored, because it is damaged; its mail stays here until the owner sets it again", "cause", err)
	}
	return record
}

func parseStored(r storage.PolicyRecord) (*policy.Record, error) {
	if len(r.Document) == 0 {
		return nil, nil
	}
	return policy.ParseRecord(r.Document)
}

// IgnoredPolicies returns how many policies were found damaged when mail arrived, and have not been replaced since.
func (s *Service) IgnoredPolicies() int { return s.ignored.Len() }

// PolicyReplaced tells the service that a scope has a new record.
func (s *Service) PolicyReplaced(scope storage.PolicyScope) { s.ignored.Remove(scope) }

// copyWait is how long AwaitCopies waits at most.
const copyWait = 2 * time.Second

// AwaitCopies waits for a moment, until other relays have taken the copies that a job has for them. noted returns the job.
// AwaitCopies does not wait for targets that have failed recently.
func (s *Service) AwaitCopies(ctx context.Context, noted func(context.Context) (storage.NotedEnvelope, error)) {
	ctx, cancel := context.WithTimeout(ctx, copyWait)
	defer cancel()
	for pause := 2 * time.Millisecond; ctx.Err() == nil; pause = min(2*pause, copyWait/20) {
		if n, err := noted(ctx); err != nil || !s.expectsCopy(n) {
			return
		}
		times.Sleep(ctx, pause)
	}
}

// expectsCopy reports whether a job goes on now, and may still store a copy at another relay.
func (s *Service) expectsCopy(n storage.NotedEnvelope) bool {
	j, _ := parseJob(n.Note) // a damaged note has no targets
	goesOn := slices.ContainsFunc(j.due(n.Left), func(i int) bool {
		to := j.Plan.Targets[i]
		return to.State == trying && s.delaysOf(s.keyFor(j, i)).until(n.Size).IsZero()
	})
	return goesOn && slices.ContainsFunc(j.Plan.Targets, func(t target) bool {
		return !t.here() && t.Type != policy.Forward && (t.State == trying || t.State == notTried)
	})
}
