package guide

import (
	"errors"
	"fmt"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
)

// middleLine matches a full line from the middle of a wrapped DID, which is longer than any name without spaces.
var middleLine = lazy.Regexp(`^[>| ]*[\w.:-]{30,}$`)

// ownerAnswer takes the answers to one question for an owner. A terminal delivers each line of a wrapped DID as an answer.
type ownerAnswer struct {
	begun string // the lines of a DID that is not whole yet
	owner string // a name or a bare DID, once check has returned nil
}

func (a *ownerAnswer) check(answer string) error {
	if a.begun != "" && !contacts.IsDID(answer) {
		joined := a.begun + "\n" + answer
		if _, _, err := contacts.ParseDID(joined); err == nil || errors.Is(err, contacts.ErrPadding) || middleLine().MatchString(answer) {
			answer = joined
		}
	}
	a.begun, a.owner = "", answer
	if contacts.IsDID(answer) && strings.Count(answer, "did:") <= 1 {
		return a.checkDID(answer)
	}
	if answer == owners.Everyone || strings.Contains(answer, ",") {
		return errors.New("name one owner at a time")
	}
	return nil
}

func (a *ownerAnswer) checkDID(text string) error {
	id, warning, err := contacts.ParseDID(text)
	if err == nil && (warning == "" || strings.HasSuffix(string(id), ".")) { // the command repeats a warning about that stop
		a.owner = string(id)
		return nil
	}
	if errors.Is(err, contacts.ErrPadding) || len(text) > did.MaxLength {
		return err
	}
	if err == nil {
		err = errors.New("the DID ends with a full stop")
	}
	a.begun = text
	return fmt.Errorf("%w; give its next line if it is wrapped, or else give it again", err)
}
