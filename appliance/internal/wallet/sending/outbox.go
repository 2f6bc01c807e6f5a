package sending

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

// Listed is a letter of the outbox as its sender sees it.
type Listed struct {
	ID     string // the beginning of its id
	State  string
	Since  time.Time // zero if the letter is damaged
	To     string    // a name, or else a DID
	Reason string
}

// List returns the letters that the outbox remembers, oldest first.
func (p Retrier) List() (letters []Listed, err error) {
	entries, err := p.allEntries()
	for _, e := range entries {
		isShown := !e.IsForgotten() && e.State != outbox.Held
		if isShown || e.err != nil {
			l := e.listed()
			l.Reason += p.revivalAdvice(e.Letter)
			letters = append(letters, l)
		}
	}
	return letters, err
}

// allEntries is like entries, but fails if an outbox cannot be read.
func (p Retrier) allEntries() ([]entry, error) {
	entries := p.entries()
	for _, e := range entries {
		if e.ID == "" {
			return nil, e.err
		}
	}
	return entries, nil
}

func (e entry) listed() Listed {
	isSending := e.box.IsSending(e.Letter)
	if !isSending {
		e.Letter = e.Unattended()
	}
	l := Listed{ID: e.ID[:shortIDLength], State: string(e.State), Since: e.Since, To: e.recipient(), Reason: e.Reason}
	switch {
	case e.err != nil:
		l.State, l.Since, l.Reason = "damaged", time.Time{}, e.err.Error()
	case isSending:
		l.State, l.Reason = "sending", ""
	case e.IsTooLate():
		l.State, l.Reason = "expired", "the next send or read gives it up"
	case e.State == outbox.Waiting && e.IsExpired():
		l.State, l.Reason = "expired", "it gets one more try; at first, "+e.Reason
	case e.State == outbox.Started:
		l.State, l.Reason = "interrupted", "it goes only if you repeat its command"
	}
	if u := e.Upload; u != nil && e.IsOpen() {
		l.Reason = strings.TrimSuffix(fmt.Sprintf("%s of %s uploaded; %s", cli.FileSize(u.Uploaded()), cli.FileSize(u.Bytes), l.Reason), "; ")
	}
	return l
}

// SendWaiting tries the waiting letters, and returns a temporary error if one still waits. It leaves the warning of an
// interrupted letter to send and read, so that a timer does not repeat it for a week.
func (p Retrier) SendWaiting(ctx context.Context) error {
	entries, err := p.allEntries()
	if err != nil {
		return err
	}
	p.onlySends = true
	wasOpen := map[string]bool{}
	for _, e := range entries {
		wasOpen[e.ID] = e.IsOpen()
	}
	p.retry(ctx, func(l outbox.Letter) bool { return l.Unattended().State != outbox.Started || l.IsTooLate() })
	waits := func(e entry) bool {
		hasDied := e.OutlivesSend() && isInterrupted(e)
		return e.State == outbox.Waiting || hasDied
	}
	switch left := p.entries(); {
	case slices.ContainsFunc(left, waits):
		return cli.Temporary(errors.New("mail still waits in the outbox"))
	case slices.ContainsFunc(left, func(e entry) bool { return wasOpen[e.ID] && e.State == outbox.GivenUp }):
		return errors.New(`mail was given up; "holdmail outbox" lists it`)
	}
	return nil
}

// Revive makes letters that are given up wait for another seven days. A name is an id as List gives it. If one is unknown
// or cannot be tried, Revive changes none. It leaves a waiting letter as it is.
func (p Retrier) Revive(names []string) error {
	entries, err := p.allEntries()
	if err != nil {
		return err
	}
	var chosen []entry
	for _, name := range names {
		i := slices.IndexFunc(entries, func(e entry) bool { return e.hasID(name) && !e.IsForgotten() })
		switch {
		case i < 0:
			return unknownID(name)
		case entries[i].IsRevivable():
			chosen = append(chosen, entries[i])
		case entries[i].Unattended().State != outbox.Waiting:
			return fmt.Errorf("%s is listed as %q, and only a new send can send it", entries[i], entries[i].listed().State)
		}
	}
	for _, e := range chosen {
		if err := withSlot(e, e.revive); err != nil {
			return err
		}
	}
	return nil
}

func (e entry) revive(slot *outbox.Slot, l outbox.Letter, _ []byte) error {
	l.Place = max(l.Place, time.Now().UnixMicro())
	l.Reason, l.Brief = fmt.Sprintf("it was %s, and is tried again", sent.StateOf(l)), ""
	l.State, l.Since, l.Dismissed = outbox.Waiting, time.Now(), false
	return slot.Update(l)
}

// hasID reports whether name is the letter's id as List gives it, or more of that id.
func (e entry) hasID(name string) bool {
	return len(name) >= shortIDLength && strings.HasPrefix(e.ID, name)
}

func unknownID(name string) error {
	return fmt.Errorf("no message has the id %s: \"holdmail outbox\" lists them", displayname.Quote(name))
}

// allGivenUp names the letters that are given up. Their ids would also cancel those that the user has sent again since.
const allGivenUp = "given-up"

// Cancel cancels letters, and gives a notice.Cancelled for each. A name is an id as List gives it, "all" or "given-up". If an id is
// unknown, it cancels none.
func (p Retrier) Cancel(ctx context.Context, names []string) error {
	entries, err := p.allEntries()
	if err != nil {
		return err
	}
	return cancel(ctx, entries, names)
}

func cancel(ctx context.Context, entries []entry, names []string) error {
	means := func(name string, e entry) bool {
		switch name {
		case "all":
			return e.State != outbox.Sent
		case allGivenUp:
			return e.State == outbox.GivenUp
		}
		return e.hasID(name)
	}
	for _, name := range names {
		if name != "all" && name != allGivenUp && !slices.ContainsFunc(entries, func(e entry) bool { return means(name, e) }) {
			return unknownID(name)
		}
	}
	var errs []error
	var busy []entry
	for _, e := range slices.Backward(entries) { // the end of a letter lets the next one go
		if !slices.ContainsFunc(names, func(name string) bool { return means(name, e) }) {
			continue
		}
		if slot, err := e.box.Lock(e.ID); err == nil {
			errs = append(errs, cancelLocked(slot, e))
			continue
		}
		if busy = append(busy, e); e.State != outbox.GivenUp {
			defer e.box.Stop(e.ID)()
		}
	}
	for _, e := range busy {
		errs = append(errs, cancelLetter(ctx, e))
	}
	return cli.Interrupted(ctx, errors.Join(errs...))
}

func cancelLetter(ctx context.Context, e entry) error {
	slot, err := awaitSlot(ctx, e.box, e.ID, e.notify)
	if err != nil {
		return err
	}
	return cancelLocked(slot, e)
}

// holdCancelled ends the tries of a letter that another command waits to remove, because that command may die first.
func holdCancelled(slot *outbox.Slot, e entry, l outbox.Letter) error {
	l.State, l.Since = outbox.Held, time.Now()
	if err := slot.Update(l); err != nil {
		return fmt.Errorf("%s stays in the outbox until the command that cancels it has removed it: %w", e, err)
	}
	e.warnOfState(e.copy().Close(sent.Cancelled))
	return nil
}

// cancelLocked removes a letter, and unlocks its slot.
func cancelLocked(slot *outbox.Slot, e entry) error {
	defer slot.Unlock()
	l, err := e.box.Letter(e.ID)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("the message %s has left the outbox meanwhile, and may have been sent", e.ID[:shortIDLength])
	case l.State == outbox.Sent:
		return fmt.Errorf("the message %s cannot be cancelled: it was sent on %s", e.ID[:shortIDLength], dateOf(l.Since))
	case e.State == outbox.GivenUp && l.IsOpen():
		return fmt.Errorf("the message %s stays, because it is being sent again", e.ID[:shortIDLength])
	}
	state := sent.Cancelled
	if l.State == outbox.GivenUp {
		state = sent.GivenUp
	}
	if err := removeLetter(slot, e, state); err != nil {
		return err
	}
	return e.notify(notice.Notice{Kind: notice.Cancelled, Text: e.ID[:shortIDLength]})
}
