package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
)

// PolicyRecord is the delivery policy of a DID or of one of its personas, with its constraints.
type PolicyRecord struct {
	policy.Record
	Revision uint64 // number of the last change; 0 if there never was one
}

// Policy returns what is set for a DID, or for its persona with a name. reader must control the DID,
// or may be nil if the policy is public, as those of OpenPayload are. A policy that is damaged at the relay is
// an *Error with the code "policy_damaged" and its revision.
func (c *Client) Policy(ctx context.Context, id did.ID, persona string, reader *identity.Identity) (r PolicyRecord, err error) {
	var answer struct {
		Revision    uint64          `json:"revision"`
		Policy      json.RawMessage `json:"policy"`
		Constraints json.RawMessage `json:"constraints"`
	}
	err = c.askAbout(ctx, id, reader, func(query string) error { return c.get(ctx, policyPath(id, persona)+query, &answer) })
	if refused, ok := errors.AsType[*Error](err); ok && refused.Code == "policy_not_found" {
		return PolicyRecord{Revision: refused.Revision}, nil
	}
	if err != nil {
		return r, err
	}
	r.Revision = answer.Revision
	text, err := json.Marshal(map[string]json.RawMessage{"policy": answer.Policy, "constraints": answer.Constraints})
	if err != nil {
		return r, err
	}
	record, err := policy.ParseRecord(text)
	if err != nil {
		return r, fmt.Errorf("%w: its policy is not valid: %s", errNotRelay, terminal.Line(err.Error()))
	}
	r.Record = *record
	return r, nil
}

// PolicyCeilings returns the limits that may lower those in the result of Policy for the same arguments.
func (c *Client) PolicyCeilings(ctx context.Context, id did.ID, persona string, reader *identity.Identity) (ceilings policy.Ceilings, err error) {
	err = c.askAbout(ctx, id, reader, func(query string) error { return c.get(ctx, policyPath(id, persona)+"/ceilings"+query, &ceilings) })
	return ceilings, err
}

// askAbout calls ask with a query that names a DID. If the relay wants a proof and reader has that DID, askAbout calls ask
// again with the proof in the query.
func (c *Client) askAbout(ctx context.Context, id did.ID, reader *identity.Identity, ask func(query string) error) error {
	query := url.Values{"did": {string(id)}}
	askNow := func() error { return ask("?" + query.Encode()) }
	if reader == nil || reader.DID().Canonical() != id.Canonical() {
		return askNow()
	}
	err := c.challengeDuring(ctx, reader.DID(), askNow)
	if refused, ok := errors.AsType[*Error](err); !ok || refused.Status != http.StatusBadRequest {
		return err
	}
	return c.named().withProof(ctx, reader, func(p Proof) error {
		query.Set("challenge", p.Challenge)
		query.Set("signature", p.Signature)
		query.Set("audience", p.Audience)
		return askNow()
	})
}

// SetPolicy replaces the policy and the constraints of owner, or of its persona with a name.
// r.Revision must be the last one plus one.
func (c *Client) SetPolicy(ctx context.Context, owner *identity.Identity, persona string, r PolicyRecord) error {
	p, err := c.named().Prove(ctx, owner)
	if err != nil {
		return err
	}
	body := struct {
		Proof
		Revision uint64 `json:"revision,omitempty"`
		policy.Record
	}{Proof: p, Record: r.Record}
	if r.Policy == nil {
		body.Revision = r.Revision
	} else {
		changed := *r.Policy
		changed.Revision = r.Revision
		body.Policy = &changed
	}
	request, err := jsonRequest(policyPath(owner.DID(), persona), body)
	if err != nil {
		return err
	}
	request.method = http.MethodPut
	return c.explainSignIn(ctx, owner.DID(), c.call(ctx, request, &struct{}{}))
}

// PolicyReport returns what waits for other relays because of the owner's policies, and what has failed. Its texts are the
// relay's, and may contain anything.
func (c *Client) PolicyReport(ctx context.Context, owner *identity.Identity) (r status.Routes, err error) {
	p, err := c.named().Prove(ctx, owner)
	if err != nil {
		return r, err
	}
	var answer struct {
		status.Routes
		Losses json.RawMessage `json:"losses"`
	}
	err = c.post(ctx, "/delivery-policies/report", struct {
		Proof
		Losses bool `json:"losses,omitempty"`
	}{p, c.losses != nil}, &answer)
	if err == nil {
		c.losses.receive(answer.Losses)
	}
	return answer.Routes, c.explainSignIn(ctx, owner.DID(), err)
}

// named returns a copy of c that never makes a plain proof. Calls for policies do not accept those.
func (c *Client) named() *Client {
	named := *c
	named.NamedOnly = true
	return &named
}

func policyPath(id did.ID, persona string) string {
	if persona != "" {
		return "/delivery-policies/personas/" + url.PathEscape(persona)
	}
	return "/delivery-policies/dids/" + url.PathEscape(string(id))
}

// Endpoint returns the URL by which others reach the relay, or "" if it has none. It is only as
// trustworthy as the relay.
func (c *Client) Endpoint(ctx context.Context) (string, error) {
	var answer struct {
		Endpoint string `json:"endpoint"`
	}
	if err := c.get(ctx, "/api/v1/didcomm-endpoint", &answer); err != nil {
		return "", err
	}
	if _, ok := origin(answer.Endpoint); !ok && answer.Endpoint != "" {
		return "", fmt.Errorf("%w: its endpoint is not a URL", errNotRelay)
	}
	return answer.Endpoint, nil
}

// Services are the services of a DID, for the targets of a delivery policy.
type Services struct {
	DID  did.ID
	list []did.Service
	id   string // the one service to use, such as "#didcomm"; "" for the service of the right type

	relay *Client // the relay that has the document; nil if the DID itself contains the services
}

// Services returns the services of another relay, or of any agent that takes envelopes. Its name is the
// URL of a holdmail relay, a DID, or the id of a service, such as "did:web:agent.example#didcomm". A DID
// must be a did:web or a did:peer, because the client cannot look up others. The id of a service needs no
// lookup: the relay checks it when the policy is set.
func (c *Client) Services(ctx context.Context, name string) (Services, error) {
	if !strings.HasPrefix(name, "did:") {
		return c.servicesAt(ctx, name)
	}
	bare, fragment, hasFragment := strings.Cut(name, "#")
	id, err := did.Parse(bare)
	switch {
	case err != nil:
		return Services{}, err
	case id.Method() == "key", id.Method() == "jwk":
		return Services{}, fmt.Errorf("a did:%s is only a key, and has no service: give the URL of the relay", id.Method())
	case hasFragment && fragment == "":
		return Services{}, errors.New("the id of a service does not end with #")
	case hasFragment:
		return Services{DID: id, id: "#" + fragment}, nil
	case id.IsShort():
		return Services{}, errors.New("this did:peer:4 is only a hash, which names no service: give its long form")
	case id.Method() == "peer":
		return Services{DID: id, list: did.PeerServices(id)}, nil
	case id.Method() == "web":
		return c.servicesOfWeb(ctx, id)
	}
	return Services{}, fmt.Errorf("a did:%s can only be looked up by the relay: add the id of the service, such as #didcomm", id.Method())
}

// Target returns the service for a type of step: policy.Store, policy.Forward or policy.Archive.
func (s Services) Target(step string) (policy.Target, error) {
	if s.id != "" {
		return s.target(s.id), nil
	}
	err := fmt.Errorf("this DID has no service of the type %s that takes envelopes", strings.Join(policy.ServiceTypes(step), " or "))
	for _, kind := range policy.ServiceTypes(step) {
		for _, found := range s.list {
			if !slices.Contains(found.Types, kind) {
				continue
			}
			for _, endpoint := range found.Endpoints {
				// Whether the relay allows onion services and private addresses is known when the policy is set.
				if err = policy.CheckEndpoint(endpoint, policy.EndpointRules{Onion: true, Private: true}); err == nil {
					return s.target(found.ID), nil
				}
			}
		}
	}
	return policy.Target{}, err
}

func (s Services) target(id string) policy.Target {
	return policy.Target{ServiceDID: string(s.DID), ServiceID: string(s.DID) + id, Weight: 1}
}

func (c *Client) servicesOfWeb(ctx context.Context, id did.ID) (Services, error) {
	u, err := did.WebURL(id)
	if err != nil {
		return Services{}, err
	}
	found, err := c.servicesAt(ctx, strings.TrimSuffix(u.String(), didDocument))
	if err == nil && found.DID != id {
		return Services{}, errors.New("the document at the host of this did:web belongs to another DID")
	}
	return found, err
}

// didDocument is where a relay has the document of its DID.
const didDocument = "/did.json"

// servicesAt returns the services in the DID document below a URL.
func (c *Client) servicesAt(ctx context.Context, base string) (Services, error) {
	other, err := New(base)
	if err != nil {
		return Services{}, err
	}
	other.HTTP, other.IdleTimeout = c.HTTP, c.IdleTimeout
	var document json.RawMessage
	if err := other.get(ctx, didDocument, &document); err != nil {
		return Services{}, fmt.Errorf("reading the DID document: %w", err)
	}
	stated, found := did.ParseServices(document)
	id, err := did.Parse(stated)
	if err != nil || id == policy.Here { // in a policy, that would be another relay
		return Services{}, fmt.Errorf("%w: it names no DID", errNotRelay)
	}
	return Services{DID: id, list: found, relay: other}, nil
}

// ClosedTo reports whether the relay has a list of owners without this one, so that it keeps no mail for it.
// It returns false for agents that are not holdmail, because they have no call that tells.
func (s Services) ClosedTo(ctx context.Context, owner *identity.Identity) bool {
	if s.relay == nil {
		return false
	}
	_, err := s.relay.Policy(ctx, owner.DID(), "", owner)
	refused, ok := errors.AsType[*Error](err)
	return ok && refused.Status == http.StatusForbidden
}
