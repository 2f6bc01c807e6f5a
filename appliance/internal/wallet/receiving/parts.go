package receiving

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// Anybody can send parts, and never send their message.
const (
	looseLifetime = 7 * 24 * time.Hour
	maxLooseFiles = 16_384
	// Between these sizes, loose parts may take as much as stays free on their disk.
	minLooseRoom = 1 << 30
	maxLooseRoom = 8 << 30
)

// claimant is a message that lacks a part.
type claimant struct {
	id          string
	isOfContact bool
}

// gatherer brings loose parts to their messages, and removes those that stay without one. It is safe for concurrent use.
type gatherer struct {
	account

	refusals sync.Map    // maps the URL of each relay to the time at which it has last refused mail for lack of room
	declined sync.Map    // has the mailboxes of noteDeclined
	hasTold  atomic.Bool // the user was told of loose parts, and there have been some ever since

	mu             sync.Mutex // guards the rest, for the length of a call of gather or review
	files          paths.Watch
	linkless       map[string]bool // the ids of the entries that link to no part
	dropped        time.Time       // when review has last dropped parts, or zero
	toldOfDeclined time.Time
	hasWarned      bool // the user was warned of the present failure
}

// gather lets the messages claim the loose parts. Unless the read is offline, it then removes the parts that have waited too
// long, and reports the rest once one of them is older than silence. drained is a time at which all relays had no further mail,
// or zero. A failure is only a warning.
func (g *gatherer) gather(ctx context.Context, drained time.Time, silence time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	defer g.tellOfDeclined()
	if g.flags.Archive || g.flags.Keep || g.hasFixedRelays() { // the message may be where this read does not take it from
		drained = time.Time{}
	}
	err := g.withInbox(func() error { return g.sortLoose(ctx, drained, silence) })
	if err != nil && !g.hasWarned && ctx.Err() == nil && !errors.Is(err, errReplaced) {
		g.Notify.Warn("the parts of files in %s stay as they are: %v", g.inbox.Loose().Folder(), err)
	}
	if g.hasWarned = err != nil; g.hasWarned {
		g.files.Reset()
	}
}

func (g *gatherer) sortLoose(ctx context.Context, drained time.Time, silence time.Duration) error {
	loose, err := g.inbox.Loose().List()
	if len(loose) > 0 && g.files.Changed(g.inbox.Folders()...) {
		loose, err = g.letClaim(ctx, loose, g.inbox.Claims().Incomplete, nil)
	}
	if err != nil || g.flags.Offline {
		return err
	}
	if countOld(loose, drained, g.roomFor(loose)) > 0 {
		if loose, err = g.letClaim(ctx, loose, g.inbox.Seen, nil); err != nil {
			return err
		}
	}
	old := countOld(loose, drained, g.roomFor(loose))
	_, err = g.removeOld(loose[:old])
	if awaited := g.inbox.Loose().Awaited(loose[old:]); len(awaited) == 0 || time.Since(awaited[0].Saved).Abs() >= silence {
		g.tellOfLoose(awaited)
	}
	return err
}

// review is like gather during a fetch. Above the bound, or if the disk is full, it removes the parts that are a week old,
// and then those that are atRelay. It reports whether it has removed any. For each part in lacking, it enters the message
// that lacks it. A later gather warns of failures.
func (g *gatherer) review(ctx context.Context, atRelay map[string]bool, lacking map[string]claimant, isFull bool) (hasFreed bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.withInbox(func() error {
		loose, err := g.inbox.Loose().List()
		if err != nil {
			return err
		}
		if len(lacking) > 0 || g.files.Changed(g.inbox.Folders()...) {
			loose, err = g.letClaim(ctx, loose, g.inbox.Claims().Incomplete, lacking)
		}
		if err != nil {
			g.files.Reset()
		}
		hasFreed = g.makeRoom(ctx, loose, atRelay, isFull)
		return nil
	})
	return hasFreed
}

func (g *gatherer) makeRoom(ctx context.Context, loose inbox.LooseParts, atRelay map[string]bool, isFull bool) (hasFreed bool) {
	room := g.roomFor(loose)
	if isFull {
		room = 0
	}
	var removed inbox.LooseParts
	if countOld(loose, time.Time{}, room) > 0 {
		var err error
		if loose, err = g.letClaim(ctx, loose, g.inbox.Seen, nil); err == nil {
			old := countOld(loose, time.Time{}, room)
			removed, _ = g.removeOld(loose[:old])
			loose = loose[old:]
		}
	}
	dropped, _ := g.inbox.Loose().Drop(surplus(loose, atRelay, room))
	if len(dropped) == 0 {
		return len(removed) > 0
	}
	if g.dropped.IsZero() {
		g.Notify.Tell("%s has no room for more parts of files, so they wait at the relay for their message", g.inbox.Loose().Folder())
	}
	g.dropped = time.Now()
	return true
}

// admit returns the ids of as many parts as the bound and the disk have room for. It returns none for an hour after parts were
// dropped, because a disk may have less room than it says.
func (g *gatherer) admit(parts []inbox.LeftPart) map[string]bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(parts) == 0 || time.Since(g.dropped) < time.Hour {
		return nil
	}
	loose, _ := g.inbox.Loose().List() // gather warns of the error
	files, bytes := len(loose), loose.Bytes()
	room := min(g.roomFor(loose), bytes+inbox.RoomAt(string(g.inbox)).Spare/2)
	ids := map[string]bool{}
	for _, p := range parts {
		if files, bytes = files+1, bytes+p.Bytes+inbox.FileOverhead; !exceeds(files, bytes, room) {
			ids[p.ID] = true
		}
	}
	return ids
}

func (g *gatherer) noteRefusal(relay *client.Client, last time.Time) {
	g.refusals.Store(relay.URL(), last)
}

// lastRefusal returns the time of noteRefusal, or zero.
func (g *gatherer) lastRefusal(relay *client.Client) time.Time {
	noted, _ := g.refusals.Load(relay.URL())
	last, _ := noted.(time.Time)
	return last
}

// letClaim lets the new messages claim, and then the earlier ones that seen returns. It returns the parts that stay loose, also
// with an error. lacking is the argument of review, or nil.
func (g *gatherer) letClaim(ctx context.Context, loose inbox.LooseParts, seen func() ([]inbox.Entry, error), lacking map[string]claimant) (inbox.LooseParts, error) {
	opener := g.offlineOpener()
	opener.Lacks = func(message inbox.Entry, isOfContact bool, part string) {
		if _, isAsked := lacking[part]; isAsked {
			lacking[part] = claimant{message.ID, isOfContact}
		}
	}
	err := g.claimAll(ctx, opener, seen)
	return slices.DeleteFunc(loose, func(p inbox.LoosePart) bool { return !g.inbox.Loose().Has(p.ID) }), err
}

func (a account) offlineOpener() *opening.Opener {
	book, _ := a.flags.ReadBook() // the display warns of the error
	return wallet.OfflineOpener(a.owner, a.inbox, book)
}

func (g *gatherer) claimAll(ctx context.Context, opener *opening.Opener, seen func() ([]inbox.Entry, error)) error {
	fresh, err := g.inbox.NewExcept(g.linkless)
	if err := cmp.Or(err, g.claim(ctx, opener, fresh)); err != nil {
		return err
	}
	earlier, err := seen() // a message that has moved meanwhile is in this list
	return cmp.Or(err, g.claim(ctx, opener, earlier))
}

// claim lets each of the messages claim, unless it is known to have no parts.
func (g *gatherer) claim(ctx context.Context, opener *opening.Opener, entries []inbox.Entry) (err error) {
	if g.linkless == nil {
		g.linkless = map[string]bool{}
	}
	for _, e := range entries {
		if !g.linkless[e.ID] {
			g.linkless[e.ID], err = opener.Claim(e)
		}
		if err := cmp.Or(err, context.Cause(ctx)); err != nil {
			return err
		}
	}
	return nil
}

// roomFor returns how many bytes of the loose parts may stay.
func (g *gatherer) roomFor(loose inbox.LooseParts) int64 {
	var free int64
	if loose.Bytes() > minLooseRoom {
		free, _, _ = boltfile.FreeAt(g.inbox.Loose().Folder()) // a disk that does not tell counts as full
	}
	return looseRoom(loose.Bytes(), free)
}

// looseRoom returns the size at which loose parts take as much as stays free. Each part that goes makes the disk freer.
func looseRoom(taken, free int64) int64 { return min(max(taken/2+free/2, minLooseRoom), maxLooseRoom) }

// exceeds reports whether so many parts of this size exceed their bound.
func exceeds(files int, bytes, room int64) bool { return bytes > room || files > maxLooseFiles }

// countOld returns how many of the oldest parts go for their age. Those that were a week old at drained go, and as many
// others of that age as the bound requires.
func countOld(loose inbox.LooseParts, drained time.Time, room int64) (old int) {
	for bytes := loose.Bytes(); old < len(loose); old++ {
		end := drained
		if exceeds(len(loose)-old, bytes, room) {
			end = time.Now()
		}
		if end.Sub(loose[old].Saved) <= looseLifetime {
			break
		}
		bytes -= loose[old].Bytes
	}
	return old
}

// surplus returns the newest parts that are atRelay, as many as the bound requires.
func surplus(loose inbox.LooseParts, atRelay map[string]bool, room int64) (parts inbox.LooseParts) {
	bytes := loose.Bytes()
	for _, p := range slices.Backward(loose) {
		if atRelay[p.ID] && exceeds(len(loose)-len(parts), bytes, room) {
			parts, bytes = append(parts, p), bytes-p.Bytes
		}
	}
	return parts
}

func (g *gatherer) removeOld(parts inbox.LooseParts) (removed inbox.LooseParts, err error) {
	removed, err = g.inbox.Loose().Remove(parts)
	if awaited := g.inbox.Loose().Awaited(removed); len(awaited) > 0 {
		g.Notify.Warn("removed %s of parts of files from %s, because their message has not come in a week", awaited.Size(), g.inbox.Loose().Folder())
	}
	return removed, err
}

// tellOfLoose says how much waits, if that is more than the user knows. A command says it only once during an upload.
func (g *gatherer) tellOfLoose(loose inbox.LooseParts) {
	bytes, reported := loose.Bytes(), g.inbox.Loose().ReportedBytes()
	g.hasTold.Store(g.hasTold.Load() && len(loose) > 0)
	if bytes == reported || (bytes > reported && g.hasTold.Load()) {
		return
	}
	if bytes > reported {
		g.hasTold.Store(true)
		g.Notify.While("loose parts", g.hasTold.Load).Tell("%s, and are kept for a week", g.inbox.Loose().Describe(loose))
	}
	g.inbox.Loose().KeepReportedBytes(bytes)
}

// drains has the time at which the last complete fetch from each relay has begun. It is safe for concurrent use.
type drains struct {
	mu    sync.Mutex // guards times
	times []time.Time
}

func (d *drains) note(relay int, began time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.times[relay] = began
}

// oldest returns the argument of gather.
func (d *drains) oldest() time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.MinFunc(d.times, time.Time.Compare)
}
