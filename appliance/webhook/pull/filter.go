package pull

import (
	"errors"
	"fmt"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/eventfilter"
	"github.com/holdmail/holdmail/appliance/internal/signature"
	"github.com/holdmail/holdmail/appliance/webhook"
)

// Condition returns the element of Hook.If that wants a value at a place in the JSON of an event, such as a.b=x. path has
// the names of members and the indexes of elements. value is a decoded string, or another value as it is written.
func Condition(path []string, value string) string {
	return eventfilter.Condition{Path: path, Values: []string{value}}.String()
}

// checkFilter returns an error if the hook names types that its events cannot have.
func (h Hook) checkFilter() error {
	sender, err := signature.Of(h.Verify)
	switch {
	case len(h.On) == 0:
		return nil
	case err != nil:
		return errors.New("on= needs verify=, which names the sender")
	case !sender.HasTypes():
		return fmt.Errorf("on= cannot be used with %s, which names no type of event", sender.Name)
	}
	return nil
}

// filter returns nil if an event passes the filter of the hook, and otherwise the reason. types are the names of its type.
func (h Hook) filter(r webhook.Request, types []string) error {
	switch on := strings.Join(h.On, ","); {
	case eventfilter.HasType(h.On, types):
	case len(types) == 0:
		return fmt.Errorf("it has no type; the hook wants %s", on)
	default:
		return fmt.Errorf("its type is %.100q; the hook wants %s", types[0], on)
	}
	if len(h.If) == 0 {
		return nil
	}
	document := eventfilter.DocumentOf(r.Body)
	for _, text := range h.If {
		condition, err := eventfilter.ParseCondition(text)
		if err != nil {
			return err
		}
		if err := condition.Check(document); err != nil {
			return err
		}
	}
	return nil
}
