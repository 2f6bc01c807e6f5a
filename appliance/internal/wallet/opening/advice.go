package opening

import (
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/appliance/did"
)

// WhyUnopened says why a message lacks the key of its sender, and what opens it. cause is the error of the lookup.
func WhyUnopened(number int, sender did.ID, cause error) string {
	switch {
	case sender.IsShort():
		return fmt.Sprintf(`its DID is only a hash: get the long form from its owner, and save it with "holdmail contact add NAME DID"; then "%s" opens the message`, CommandFor(number, sender))
	case sender.Method() == "peer":
		return "this kind of did:peer does not contain its keys, and nothing can look them up: ask its owner to write from a did:peer:2"
	case errors.Is(cause, ErrNotLookedUp):
		return fmt.Sprintf(`%v; "%s" asks for it`, cause, CommandFor(number, sender))
	}
	return fmt.Sprintf(`%v; once that has changed, "%s" opens the message`, cause, CommandFor(number, sender))
}

// CommandFor returns the command that opens a message, with the lookup that its sender needs. The sender may be "", and
// the number is 0 for a new message.
func CommandFor(number int, sender did.ID) string {
	command := "holdmail read"
	if sender != "" && sender.Method() != "cid" && sender.Method() != "peer" {
		command += " --look-up"
	}
	if number == 0 {
		return command
	}
	return fmt.Sprint(command, " ", number)
}
