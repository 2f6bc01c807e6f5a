package pull

import (
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/appliance/internal/hooks/eventfilter"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/plan"
)

// checkFilter returns an error if the hook names types that its events cannot have.
func (h Hook) checkFilter() error {
	sender, err := signature.Of(h.Verify)
	switch {
	case len(h.On) == 0:
		return nil
	case err != nil:
		return errors.New("on= needs verify=, which names the sender")
	case !sender.HasTypes():
		return fmt.Errorf("--on cannot be used with %s, which names no type of event; in the hooks file, that option is on=", sender.Name)
	}
	return nil
}

func (h Hook) filter() eventfilter.Filter {
	return eventfilter.Filter{On: h.On, If: h.If, Match: h.Match, Unless: h.Unless}
}

// isChallenge reports whether a request is a sender's check of the URL, which the program must answer.
func (h Hook) isChallenge(r webhook.Request) bool {
	var sender signature.Sender // it knows the challenges of all senders
	if h.Verify != "" {
		sender, _ = signature.Of(h.Verify)
	}
	return sender.IsChallenge(r)
}

// runFilter returns the type of an event, and the result of the hook's filter.
func (h Hook) runFilter(r webhook.Request) (f plan.Filtered) {
	if h.Verify == "" && h.Order == "" && h.MaxAge == 0 && h.filter().IsEmpty() {
		return f
	}
	sender, _ := signature.Of(h.Verify) // the zero Sender has no types
	types := sender.Types(r)
	if len(types) > 0 {
		f.Type = types[0]
	}
	f.Challenge = sender.IsChallenge(r)
	if !f.Challenge && !h.filter().IsEmpty() {
		f.Skip = h.filter().Check(types, r.Body)
	}
	return f
}
