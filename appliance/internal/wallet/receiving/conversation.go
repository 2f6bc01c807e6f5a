package receiving

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/letter"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

// conversationHeadStart is how long --follow waits for the relays before it prints a conversation. Mail that is fetched
// later is printed out of its order.
const conversationHeadStart = 10 * time.Second

// conversation prints the letters from and to one partner in the order of their times. A received letter has the time of
// its arrival, because its sender can write any date. Each pass prints what the earlier ones have not.
type conversation struct {
	*display
	partner partner
	self    did.ID
	last    int // The first pass prints only this many earlier letters, unless it is 0.

	printed map[string]bool // The keys are the ids of entries and the names of copies. They include those that --last skips.
	notSeen map[string]bool // The keys are the ids of earlier entries that need no further look.
	notNew  map[string]bool // The keys are the ids of new entries that need no further look.
	noted   map[string]bool // The keys are the ids of entries that a notice has counted.

	// The entries in again wait for the partner's keys. --follow tries them at retryAt.
	again   []string
	retryAt time.Time
	pause   time.Duration

	// These wait to be printed in the present pass.
	received []inbox.Entry
	written  []*ownLetter

	copies   int  // This many were printed.
	reminded bool // summarize has looked for an announcement of the partner.

	files      paths.Watch
	isComplete bool // The last pass of --follow has left nothing for the next.

	// These wait for summarize.
	others   int             // This many messages stay new.
	doubtful []letter.Letter // These may be from the partner, and are left out.
}

// newConversation returns a conversation before its first pass. The caller must call finish.
func (r Reading) newConversation(ctx context.Context, c collector, screen Screen, p partner) *conversation {
	return &conversation{display: r.newDisplay(ctx, c, screen, nil), partner: p, self: c.owner.DID(), last: r.Last,
		printed: map[string]bool{}, notSeen: map[string]bool{}, notNew: map[string]bool{}, noted: map[string]bool{}}
}

// showConversation fetches the mail, and prints the conversation with a contact or a DID.
func (r Reading) showConversation(ctx context.Context, owner *identity.Identity, folder inbox.Inbox, screen Screen) error {
	p, err := findPartner(r.CorrespondentFlags, r.With)
	if err != nil {
		return err
	}
	folder.Prune()
	c := r.newCollector(ctx, owner, folder)
	defer c.senders.close()
	v := r.newConversation(ctx, c, screen, p)
	defer v.finish(ctx)
	v.remarks = p.earlierParts(c.account, v.opener.Contacts, r.With)
	if r.Follow {
		c.headStart = conversationHeadStart
		return v.followSaving(ctx, c, func(id string) bool { return v.printed[id] }, v.isDue, func() error { return v.follow(ctx) })
	}
	var unfetched error // A relay that fails holds up no mail that is saved.
	if !r.Offline {
		unfetched = c.collect(ctx, func() error { return nil })
	}
	err = v.showOnce(ctx, c.account)
	v.summarize()
	if errors.Is(err, inbox.ErrBusy) {
		return cli.Temporary(err)
	}
	if err == nil && v.shown == 0 && v.copies == 0 && !r.JSON {
		r.Notify.Tell("no messages from or to %s", p)
	}
	return v.withUnsaved(cmp.Or(err, unfetched))
}

// showOnce makes passes until the senders of all new entries are looked up.
func (v *conversation) showOnce(ctx context.Context, a account) error {
	for {
		err := cmp.Or(context.Cause(ctx), a.withInbox(func() error { return v.pass(ctx) }))
		if err != nil || !v.isWaiting() {
			return err
		}
		v.senders.wait(ctx)
	}
}

// isDue reports whether follow has work. It reads no file.
func (v *conversation) isDue() bool {
	files := slices.Concat(v.inbox.Folders(), sent.In(string(v.inbox)).Folders(), v.bookFiles())
	return v.files.Changed(files...) || !v.isComplete || v.hasLookups() || len(v.again) > 0 && time.Now().After(v.retryAt)
}

// follow makes a pass of --follow.
func (v *conversation) follow(ctx context.Context) error {
	v.isComplete = true
	defer v.tell()
	defer v.summarize()
	v.reloadPartner()
	marked, _ := v.inbox.Unopened() // a plain read warns of the error
	for _, u := range marked {
		if u.IsCompleted && v.printed[u.ID] {
			delete(v.printed, u.ID)
			delete(v.notSeen, u.ID)
		}
	}
	if len(v.again) > 0 && time.Now().After(v.retryAt) {
		for _, id := range v.again {
			delete(v.notSeen, id)
			delete(v.notNew, id)
		}
		v.again = nil
		v.pause = min(max(2*v.pause, fileInterval), maxRoundPause)
		v.retryAt = time.Now().Add(v.pause)
		v.cursors.expire(time.Now())
	}
	wasWaiting := v.asker != nil && v.isWaiting()
	err := v.pass(ctx)
	v.isComplete = v.isComplete && err == nil
	v.senders.forget(v.asker.late)
	if wasWaiting {
		v.cursors.expire(time.Now())
	}
	return err
}

// reloadPartner follows a change of the contact. The entries that were left out may then belong to the conversation.
func (v *conversation) reloadPartner() {
	v.reloadContacts()
	c, ok := v.opener.Contacts.Named(v.partner.Name)
	if !ok {
		return
	}
	if p := partnerOf(v.opener.Contacts, c); !slices.Equal(p.dids, v.partner.dids) {
		v.partner = p
		clear(v.notSeen)
		clear(v.notNew)
	}
}

// pass prints the letters that are not printed yet.
func (v *conversation) pass(ctx context.Context) error {
	v.asker = v.senders.asker(maxMailDelay)
	for {
		fresh, err := v.newFromPartner(ctx) // The new entries come first, so that one that moves is in one of the lists.
		if err != nil {
			return err
		}
		if err := v.listEarlier(); err != nil {
			return err
		}
		missed, err := v.showNew(ctx, fresh)
		if err != nil {
			return err
		}
		if !missed {
			return v.showRest(ctx)
		}
	}
}

// newFromPartner returns the new entries that are from the partner. It checks the others for announcements.
func (v *conversation) newFromPartner(ctx context.Context) (fresh []inbox.Entry, err error) {
	entries, err := v.inbox.NewExcept(v.notNew)
	if err != nil {
		return nil, err
	}
	v.opener.Lookup = v.anySender
	for _, e := range entries {
		l := v.opener.Skim(e)
		switch {
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case v.partner.wrote(l):
			fresh = append(fresh, e)
		case !errors.Is(l.Cause, errRunning) && !errors.Is(l.Cause, fs.ErrNotExist):
			v.leaveNew(e, l)
		}
	}
	return fresh, nil
}

// anySender is the didcrypt.Lookup for new entries. It waits for the partner's keys, so that the letters keep their order.
func (v *conversation) anySender(id did.ID) (did.Party, error) {
	if v.partner.has(id) {
		return v.senders.await(id)
	}
	return v.asker.party(id)
}

// onlyPartner is the didcrypt.Lookup for earlier entries.
func (v *conversation) onlyPartner(id did.ID) (did.Party, error) {
	if v.partner.has(id) {
		return v.senders.await(id)
	}
	return noLookup(id)
}

// leaveNew notes a new entry that is not part of the conversation.
func (v *conversation) leaveNew(e inbox.Entry, l letter.Letter) {
	v.notNew[e.ID] = true
	l.Number = 0 // The entry gets its number when it is printed.
	if !v.noted[e.ID] {
		v.others++
	}
	v.noteDoubt(e, l)
	v.noted[e.ID] = true
	_, isFormer := v.opener.Contacts.ByFormer(l.From)
	v.learn(l, isFormer)
}

// noteDoubt keeps a letter that is left out for a notice, if it may be from the partner.
func (v *conversation) noteDoubt(e inbox.Entry, l letter.Letter) {
	isDoubtful := v.partner.has(did.ID(l.Claimed))
	if !isDoubtful && l.Error != "" {
		named, err := v.opener.NamedSender(e)
		isDoubtful = v.partner.has(named) || isTemporary(err)
	}
	if !isDoubtful {
		return
	}
	if isTemporary(l.Cause) {
		v.again = append(v.again, e.ID)
	}
	if !v.noted[e.ID] {
		v.noted[e.ID] = true
		v.doubtful = append(v.doubtful, letter.Letter{Number: l.Number, Error: l.Error, Cause: l.Cause})
	}
}

// listEarlier finds the earlier entries that may be from the partner, and the copies of the letters to the partner.
func (v *conversation) listEarlier() error {
	entries, err := v.inbox.SeenExcept(v.notSeen)
	if err != nil {
		return err
	}
	v.received = slices.DeleteFunc(entries, func(e inbox.Entry) bool {
		if v.printed[e.ID] || !v.partner.mayHaveWritten(&v.opener, e) {
			v.notSeen[e.ID] = true
		}
		return v.notSeen[e.ID]
	})
	copies, err := sent.In(string(v.inbox)).List(v.self, v.partner.dids...)
	if err != nil { // The other side is still worth printing.
		v.unsaved = cmp.Or(v.unsaved, fmt.Errorf("your own messages are left out: %w", err))
		v.warnOnce(v.unsaved)
		v.isComplete = false
	}
	v.written = nil
	for _, e := range copies {
		endsSoon := v.read.Follow && e.State == sent.Sending // A later pass prints it with its result.
		v.isComplete = v.isComplete && !endsSoon             // No file changes if its command is killed.
		if !v.printed[e.Name] && !endsSoon {
			v.written = append(v.written, &ownLetter{Entry: e})
		}
	}
	if v.last > 0 {
		v.keepLast(v.last)
		v.last = 0
	}
	return nil
}

// warnOnce warns of an error during --follow, which does not return it.
func (v *conversation) warnOnce(err error) {
	if v.read.Follow && !v.noted[err.Error()] {
		v.noted[err.Error()] = true
		v.flags.Notify.Warn("%v", err)
	}
}

// keepLast skips all but the last count earlier letters of both sides. It opens no entry before these.
func (v *conversation) keepLast(count int) {
	v.opener.Lookup = v.onlyPartner
	i, j := len(v.received), len(v.written)
	for count > 0 && i+j > 0 {
		if i == 0 || j > 0 && v.written[j-1].Written.After(v.received[i-1].Arrived) {
			j--
			count--
			continue
		}
		i--
		if v.partner.wrote(v.opener.Skim(v.received[i])) {
			count--
		}
	}
	for _, e := range v.received[:i] {
		v.printed[e.ID] = true
	}
	for _, own := range v.written[:j] {
		v.printed[own.Name] = true
	}
	v.received, v.written = v.received[i:], v.written[j:]
}

// showNew prints the partner's new entries, and the letters before them. It reports whether another read has taken one
// of them first.
func (v *conversation) showNew(ctx context.Context, fresh []inbox.Entry) (missed bool, err error) {
	if len(fresh) == 0 {
		return false, nil
	}
	if err := v.showReceived(ctx, fresh[0].Arrived); err != nil { // A slow reader of these holds up no other read.
		return false, err
	}
	left := make(map[string]bool, len(fresh))
	for _, e := range fresh {
		left[e.ID] = true
	}
	err = v.inbox.ShowNew(ctx, func(e inbox.Entry) error {
		if !left[e.ID] {
			return inbox.ErrLater
		}
		delete(left, e.ID)
		if err := v.showReceived(ctx, e.Arrived); err != nil {
			return err
		}
		v.opener.Lookup = v.anySender
		return v.showEntry(ctx, e)
	})
	return len(left) > 0, err
}

// showRest prints the remaining earlier letters of both sides.
func (v *conversation) showRest(ctx context.Context) error {
	if n := len(v.received); n > 0 {
		if err := v.showReceived(ctx, v.received[n-1].Arrived); err != nil {
			return err
		}
	}
	return v.showWritten(ctx, func(*ownLetter) bool { return true })
}

// showReceived prints the earlier entries up to a time, each after the copies that precede it.
func (v *conversation) showReceived(ctx context.Context, end time.Time) error {
	for len(v.received) > 0 && !v.received[0].Arrived.After(end) {
		e := v.received[0]
		v.received = v.received[1:]
		v.opener.Lookup = v.onlyPartner
		if err := v.showEntry(ctx, e); err != nil {
			return err
		}
	}
	return nil
}

// showEntry prints an entry after the copies that precede it, if it is from the partner. Otherwise it saves no attachment,
// and returns inbox.ErrLater for a new entry.
func (v *conversation) showEntry(ctx context.Context, e inbox.Entry) error {
	v.opener.OnlyFirst = v.savesOnlyFirst(e)
	l, err := v.opener.OpenIf(e, v.partner.wrote)
	v.noteUnsaved(e, err)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case !v.partner.wrote(l) && e.IsNew():
		v.leaveNew(e, l)
		return inbox.ErrLater
	case !v.partner.wrote(l):
		v.notSeen[e.ID] = true
		v.noteDoubt(e, l)
		return nil
	}
	if err := v.showWritten(ctx, func(own *ownLetter) bool { return own.precedes(l, v.opener.Secrets) }); err != nil {
		return err
	}
	l.Direction = letter.Received
	if isSame(l.From, v.partner.DID) {
		l.Contact = v.partner.Name // Several contacts may have one DID.
	} else if l.Contact == "" {
		l.Former = v.partner.Name
	}
	if err := v.present(ctx, e, l); err != nil {
		return err
	}
	v.printed[e.ID] = true
	v.notSeen[e.ID] = true
	return nil
}

// showWritten prints the next copies for as long as they are due.
func (v *conversation) showWritten(ctx context.Context, isDue func(*ownLetter) bool) error {
	for len(v.written) > 0 && ctx.Err() == nil && isDue(v.written[0]) {
		own := v.written[0]
		v.written[0], v.written = nil, v.written[1:] // This frees its text.
		c := own.open(v.opener.Secrets)
		c.Name = v.partner.Name
		if err := v.screen.ShowOwn(c); err != nil {
			return err
		}
		v.copies++
		v.printed[own.Name] = true
	}
	return context.Cause(ctx)
}

// summarize prepares the notices about the messages that were left out since its last call. Its first call also reminds
// of the partner's announcement.
func (v *conversation) summarize() {
	if !v.reminded {
		v.remindOfMove(v.partner.Contact)
	}
	v.reminded = true
	if len(v.doubtful) > 0 {
		v.remarks = append(v.remarks, v.doubts())
	}
	switch {
	case v.others == 1:
		v.remarks = append(v.remarks, "1 other message is new; to see it, run: "+v.flags.command(""))
	case v.others > 1:
		v.remarks = append(v.remarks, fmt.Sprintf("%d other messages are new; to see them, run: %s", v.others, v.flags.command("")))
	}
	v.others, v.doubtful = 0, nil
}

// doubts names the last letter that may be from the partner and is left out, and counts the others.
func (v *conversation) doubts() string {
	l := v.doubtful[len(v.doubtful)-1]
	subject, arguments := "a new message", ""
	if l.Number > 0 {
		subject, arguments = fmt.Sprint("message ", l.Number), fmt.Sprint(l.Number)
	}
	reason := "its sender is not proved"
	if l.Error != "" {
		reason = fmt.Sprintf("it does not open (%v)", reasonOf(l.Cause))
	}
	if errors.Is(l.Cause, letter.ErrNotLookedUp) && !isTemporary(l.Cause) {
		arguments = "--look-up " + arguments
	}
	if more := len(v.doubtful) - 1; more > 0 {
		return fmt.Sprintf("%s and %d more may be from %s, but are left out, the first because %s; to see it, run: %s",
			subject, more, v.partner, reason, v.flags.command(arguments))
	}
	return fmt.Sprintf("%s may be from %s, but is left out because %s; to see it, run: %s", subject, v.partner, reason, v.flags.command(arguments))
}
