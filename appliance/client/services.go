package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/policy"
)

// Services are the services of a DID, for the targets of a delivery policy.
type Services struct {
	DID  did.ID
	list []did.Service
	id   string // of the one service to use, such as "#didcomm"; "" for the service of the right type

	relay *Client // that has the document; nil if the DID itself contains the services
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
	other.HTTP, other.IdleTimeout = c.HTTP, c.idleTimeout()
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
