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
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

// conversationHeadStart is how long --follow waits for the relays before it prints a conversation. Mail that is fetched
// later is printed out of its order.
const conversationHeadStart = 10 * time.Second

var (
	errMissed = errors.New("another read has taken a new message first")
	errHalted = errors.New("the printing has stopped")
)

// conversation prints the messages from and to one partner. Each pass prints what the earlier ones have not.
type conversation struct {
	*display
	partner Partner
	self    did.ID
	last    int // The first pass prints only this many earlier messages, unless it is 0.

	printed map[string]bool // The keys are the ids of entries and the names of copies. They include those that --last skips.
	notSeen map[string]bool // The keys are the ids of earlier entries that need no further look.
	notNew  map[string]bool // The keys are the ids of new entries that need no further look.
	noted   map[string]bool // The keys are the ids of entries that a notice has counted.

	// The entries in again wait for the partner's keys. --follow tries them at retryAt.
	again   []string
	retryAt time.Time
	pause   time.Duration

	copies   int  // This many were printed.
	reminded bool // summarize has looked for an announcement of the partner.

	files      paths.Watch
	isComplete bool // The last pass of --follow has left nothing for the next.

	// These wait for summarize.
	others   int               // This many messages stay new.
	doubtful []opening.Message // These may be from the partner, and are left out.
}

// newConversation returns a conversation before its first pass. The caller must call finish.
func (r Reading) newConversation(ctx context.Context, c collector, screen Screen, p Partner) *conversation {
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
	return v.files.Changed(files...) || !v.isComplete || v.hasLookups() || v.isRetryDue()
}

func (v *conversation) isRetryDue() bool { return len(v.again) > 0 && time.Now().After(v.retryAt) }

// follow makes a pass of --follow.
func (v *conversation) follow(ctx context.Context) error {
	v.isComplete = true
	defer v.tell()
	defer v.summarize()
	v.reloadPartner()
	marked, _ := v.inbox.Marks().Unopened() // a plain read warns of the error
	for _, u := range marked {
		if u.IsCompleted && v.printed[u.ID] {
			delete(v.printed, u.ID)
			delete(v.notSeen, u.ID)
		}
	}
	if v.isRetryDue() {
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
	if p := partnerOf(v.opener.Contacts, c); !slices.Equal(p.DIDs, v.partner.DIDs) {
		v.partner = p
		clear(v.notSeen)
		clear(v.notNew)
	}
}

// pass prints the messages that are not printed yet.
func (v *conversation) pass(ctx context.Context) error {
	v.asker = v.senders.asker(maxMailDelay)
	err := errMissed
	for errors.Is(err, errMissed) {
		err = v.showTurns(ctx)
	}
	return err
}

// showTurns makes one attempt at a pass.
func (v *conversation) showTurns(ctx context.Context) error {
	fresh, err := v.newFromPartner(ctx) // The new entries come first, so that one that moves is in one of the lists.
	if err != nil {
		return err
	}
	earlier, copies, err := v.listEarlier()
	if err != nil {
		return err
	}
	received := func(yield func(Turn) bool) {
		err = v.eachEntry(ctx, earlier, fresh, func(e inbox.Entry) error { return v.yieldEntry(ctx, e, yield) })
	}
	for t := range turns(received, copies, v.opener.Secrets, false) {
		if err := cmp.Or(err, context.Cause(ctx)); err != nil {
			return err
		}
		if err := v.showTurn(ctx, t); err != nil && !errors.Is(err, inbox.ErrLater) {
			return err
		}
	}
	return cmp.Or(err, context.Cause(ctx))
}

// newFromPartner returns the new entries that are from the partner. It checks the others for announcements.
func (v *conversation) newFromPartner(ctx context.Context) (fresh []inbox.Entry, err error) {
	entries, err := v.inbox.NewExcept(v.notNew)
	if err != nil {
		return nil, err
	}
	v.opener.Lookup = v.anySender
	for _, e := range entries {
		msg := v.opener.Skim(e)
		switch {
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case v.partner.Wrote(msg):
			fresh = append(fresh, e)
		case !errors.Is(msg.Cause, errRunning) && !errors.Is(msg.Cause, fs.ErrNotExist):
			v.leaveNew(e, msg)
		}
	}
	return fresh, nil
}

// anySender is the didcrypt.Lookup for new entries. It waits for the partner's keys, so that the messages keep their order.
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
	return did.Party{}, opening.ErrNotLookedUp
}

// leaveNew notes a new entry that is not part of the conversation.
func (v *conversation) leaveNew(e inbox.Entry, msg opening.Message) {
	v.notNew[e.ID] = true
	msg.Number = 0 // The entry gets its number when it is printed.
	if !v.noted[e.ID] {
		v.others++
	}
	v.noteDoubt(e, msg)
	v.noted[e.ID] = true
	_, isFormer := v.opener.Contacts.ByFormer(msg.From)
	v.learn(msg, isFormer)
}

// noteDoubt keeps a message that is left out for a notice, if it may be from the partner.
func (v *conversation) noteDoubt(e inbox.Entry, msg opening.Message) {
	isDoubtful := v.partner.IsClaimedBy(msg)
	if !isDoubtful && msg.Error != "" {
		named, err := v.opener.NamedSender(e)
		isDoubtful = v.partner.has(named) || isTemporary(err)
	}
	if !isDoubtful {
		return
	}
	if isTemporary(msg.Cause) {
		v.again = append(v.again, e.ID)
	}
	if !v.noted[e.ID] {
		v.noted[e.ID] = true
		v.doubtful = append(v.doubtful, opening.Message{Number: msg.Number, Error: msg.Error, Cause: msg.Cause})
	}
}

// listEarlier returns the earlier entries that may be from the partner, and the copies of the messages to the partner. It
// leaves out those that are printed.
func (v *conversation) listEarlier() (earlier []inbox.Entry, copies []sent.Entry, err error) {
	earlier, err = v.inbox.SeenExcept(v.notSeen)
	if err != nil {
		return nil, nil, err
	}
	earlier = slices.DeleteFunc(earlier, func(e inbox.Entry) bool {
		v.notSeen[e.ID] = v.printed[e.ID] || !v.partner.mayHaveWritten(&v.opener, e)
		return v.notSeen[e.ID]
	})
	copies, err = sent.In(string(v.inbox)).List(v.self, v.partner.DIDs...)
	if err != nil { // The other side is still worth printing.
		v.unsaved = cmp.Or(v.unsaved, fmt.Errorf("your own messages are left out: %w", err))
		v.warnOnce(v.unsaved)
		v.isComplete = false
	}
	copies = slices.DeleteFunc(copies, func(e sent.Entry) bool {
		endsSoon := v.read.Follow && e.State == sent.Sending // A later pass prints it with its result.
		v.isComplete = v.isComplete && !endsSoon             // No file changes if its command is killed.
		return v.printed[e.Name] || endsSoon
	})
	if v.last > 0 {
		earlier, copies = v.keepLast(earlier, copies)
	}
	return earlier, copies, nil
}

// warnOnce warns of an error during --follow, which does not return it.
func (v *conversation) warnOnce(err error) {
	if v.read.Follow && !v.noted[err.Error()] {
		v.noted[err.Error()] = true
		v.flags.Notify.Warn("%v", err)
	}
}

// keepLast returns the messages that --last asks for, and counts the others as printed. It opens none of the others.
func (v *conversation) keepLast(earlier []inbox.Entry, copies []sent.Entry) ([]inbox.Entry, []sent.Entry) {
	v.opener.Lookup = v.onlyPartner
	unopened := func(yield func(Turn) bool) {
		for i := len(earlier) - 1; i >= 0 && yield(Turn{Entry: earlier[i]}); i-- {
		}
	}
	for t := range turns(unopened, copies, nil, true) {
		if v.last == 0 {
			v.printed[t.ID] = true
		} else if t.Own != nil || v.partner.Wrote(v.opener.Skim(t.Entry)) {
			v.last--
		}
	}
	v.last = 0
	return slices.DeleteFunc(earlier, func(e inbox.Entry) bool { return v.printed[e.ID] }),
		slices.DeleteFunc(copies, func(e sent.Entry) bool { return v.printed[e.Name] })
}

// eachEntry calls visit for the earlier and the new entries, oldest first. For a new entry, visit is like the function of
// Inbox.ShowNew. The result is errMissed if another read has taken one of the new entries.
func (v *conversation) eachEntry(ctx context.Context, earlier, fresh []inbox.Entry, visit func(inbox.Entry) error) error {
	visitUpTo := func(last inbox.Entry) (err error) {
		for ; err == nil && len(earlier) > 0 && !earlier[0].Arrived.After(last.Arrived); earlier = earlier[1:] {
			err = visit(earlier[0])
		}
		return err
	}
	if len(fresh) > 0 {
		if err := visitUpTo(fresh[0]); err != nil { // A slow reader of these holds up no other read.
			return err
		}
		isFresh, left := inbox.OneOf(fresh), len(fresh)
		err := v.inbox.ShowNew(ctx, func(e inbox.Entry) error {
			if !isFresh(e) {
				return inbox.ErrLater
			}
			left--
			if err := visitUpTo(e); err != nil {
				return err
			}
			return visit(e)
		})
		if err != nil || left > 0 {
			return cmp.Or(err, errMissed)
		}
	}
	if len(earlier) == 0 {
		return nil
	}
	return visitUpTo(earlier[len(earlier)-1])
}

// yieldEntry opens an entry, and yields it if it is from the partner. Otherwise it saves no attachment. It returns
// inbox.ErrLater for a new entry that is not printed afterwards.
func (v *conversation) yieldEntry(ctx context.Context, e inbox.Entry, yield func(Turn) bool) error {
	v.opener.Lookup, v.opener.OnlyFirst = v.onlyPartner, v.savesOnlyFirst(e)
	if e.IsNew() {
		v.opener.Lookup = v.anySender
	}
	msg, err := v.opener.OpenIf(e, v.partner.Wrote)
	v.noteUnsaved(e, err)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case v.partner.Wrote(msg):
		if !yield(Turn{Entry: e, Message: msg}) {
			return errHalted
		}
	case e.IsNew():
		v.leaveNew(e, msg)
	default:
		v.notSeen[e.ID] = true
		v.noteDoubt(e, msg)
	}
	if e.IsNew() && !v.printed[e.ID] {
		return inbox.ErrLater
	}
	return nil
}

func (v *conversation) showTurn(ctx context.Context, t Turn) (err error) {
	if t.Own != nil {
		c := t.Own()
		c.Name = v.partner.Name
		v.copies++
		err = v.screen.ShowOwn(c)
	} else {
		msg := t.Message
		msg.Direction = opening.Received
		if isSame(msg.From, v.partner.DID) {
			msg.Contact = v.partner.Name // Several contacts may have one DID.
		} else if msg.Contact == "" {
			msg.Former = v.partner.Name
		}
		err = v.present(ctx, t.Entry, msg)
	}
	v.printed[t.ID], v.notSeen[t.ID] = err == nil, err == nil
	return err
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

// doubts names the last message that may be from the partner and is left out, and counts the others.
func (v *conversation) doubts() string {
	msg := v.doubtful[len(v.doubtful)-1]
	subject, arguments := "a new message", ""
	if msg.Number > 0 {
		subject, arguments = fmt.Sprint("message ", msg.Number), fmt.Sprint(msg.Number)
	}
	reason := "its sender is not proved"
	if msg.Error != "" {
		reason = fmt.Sprintf("it does not open (%v)", reasonOf(msg.Cause))
	}
	if errors.Is(msg.Cause, opening.ErrNotLookedUp) && !isTemporary(msg.Cause) {
		arguments = "--look-up " + arguments
	}
	if more := len(v.doubtful) - 1; more > 0 {
		return fmt.Sprintf("%s and %d more may be from %s, but are left out, the first because %s; to see it, run: %s",
			subject, more, v.partner, reason, v.flags.command(arguments))
	}
	return fmt.Sprintf("%s may be from %s, but is left out because %s; to see it, run: %s", subject, v.partner, reason, v.flags.command(arguments))
}
