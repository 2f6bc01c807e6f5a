package relay

import (
	"context"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
	"github.com/holdmail/holdmail/appliance/policy"
)

// Recipient returns the recipient that a target names. If bound is not "", it is the DID to which another relay has
// resolved the target, and an alias here does not count. Nor does a persona that only that relay knows.
func (s *Service) Recipient(ctx context.Context, target, bound string) (directory.Recipient, error) {
	if bound == "" {
		return s.Directory.Recipient(ctx, target)
	}
	name, persona, hasPersona := strings.Cut(target, "@")
	if !strings.HasPrefix(bound, "did:") || strings.Contains(bound, "@") || strings.HasPrefix(name, "did:") && name != bound {
		return directory.Recipient{}, openpayload.InvalidTarget.Errorf("the envelope is for another DID than its request")
	}
	if hasPersona {
		if to, err := s.Directory.Recipient(ctx, bound+"@"+persona); openpayload.CodeOf(err) != openpayload.PersonaNotActive {
			return to, err
		}
	}
	return s.Directory.Recipient(ctx, bound)
}

// Resolve returns the recipient that a target names, and what its policies say about a message with a tag. The time of caching
// is the requested one, without the ceiling of this relay.
func (s *Service) Resolve(ctx context.Context, target, tag string) (to directory.Recipient, c policy.Choice, err error) {
	ceilings := s.Ceilings
	ceilings.CacheSeconds = 0
	return s.resolve(ctx, ceilings, target, "", tag)
}

func (s *Service) resolve(ctx context.Context, ceilings policy.Constraints, target, bound, tag string) (to directory.Recipient, c policy.Choice, err error) {
	if to, err = s.Recipient(ctx, target, bound); err != nil {
		return to, c, err
	}
	m := policy.Message{Recipient: to.DID, Tag: tag, Operator: to.Persona.Operator}
	base := policy.Choose(&policy.Record{Constraints: to.Persona.Constraints}, nil, ceilings, m)
	c, err = s.Policies.Choose(ctx, to.Persona.Name, base.Constraints, m)
	return to, c, err
}
