package receiving

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/paths"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/letter"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// Anybody can send parts, and never send their letter.
const (
	looseLifetime = 7 * 24 * time.Hour
	maxLooseFiles = 16_384
	// Between these sizes, loose parts may take as much as stays free on their disk.
	minLooseRoom = 1 << 30
	maxLooseRoom = 8 << 30
)

// gatherer brings loose parts to their letters, and removes those that stay without one. It is safe for concurrent use.
type gatherer struct {
	account

	mu        sync.Mutex // guards the rest, for the length of a call of gather
	files     paths.Watch
	linkless  map[string]bool // the ids of the entries that link to no part
	hasTold   bool            // the user was told of loose parts, and there have been some ever since
	hasWarned bool            // the user was warned of the present failure
}

// gather lets the letters claim the loose parts. Unless the read is offline, it then removes the parts that have waited too
// long or take too much room, and reports the rest. drained is a time at which all relays had no further mail, or zero. A
// failure is only a warning.
func (g *gatherer) gather(ctx context.Context, drained time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.flags.Archive || g.flags.Keep || g.hasFixedRelays() { // the letter may be where this read does not take it from
		drained = time.Time{}
	}
	err := g.withInbox(func() error { return g.sortLoose(ctx, drained) })
	if err != nil && !g.hasWarned && ctx.Err() == nil && !errors.Is(err, errReplaced) {
		g.Warnings.Warn("the parts of files in %s stay as they are: %v", g.inbox.PartsFolder(), err)
	}
	if g.hasWarned = err != nil; g.hasWarned {
		g.files.Reset()
	}
}

func (g *gatherer) sortLoose(ctx context.Context, drained time.Time) error {
	loose, err := g.inbox.Loose()
	if len(loose) > 0 && g.files.Changed(g.inbox.Folders()...) {
		loose, err = g.offer(ctx, loose, g.inbox.Incomplete)
	}
	if err != nil || g.flags.Offline {
		return err
	}
	if old, excess := dueParts(loose, drained, g.roomFor(loose)); old+excess > 0 {
		if loose, err = g.offer(ctx, loose, g.inbox.Seen); err != nil {
			return err
		}
	}
	room := g.roomFor(loose)
	old, excess := dueParts(loose, drained, room)
	errOld := g.removeLoose(loose[:old], "their message has not come in a week")
	errExcess := g.removeLoose(loose[old:old+excess], fmt.Sprintf(
		"they were the oldest, and such parts may take %s of this disk, in up to %d files", status.Size(room), maxLooseFiles))
	g.tellOfLoose(loose[old+excess:])
	return cmp.Or(errOld, errExcess)
}

// offer lets the new letters claim, and then the earlier ones that seen returns. It returns the parts that stay loose.
func (g *gatherer) offer(ctx context.Context, loose inbox.LooseParts, seen func() ([]inbox.Entry, error)) (inbox.LooseParts, error) {
	book, _ := g.flags.ReadBook() // the display warns of the error
	opener := wallet.OfflineOpener(g.owner, g.inbox, book)
	fresh, err := g.inbox.NewExcept(g.linkless)
	if err := cmp.Or(err, g.claim(ctx, opener, fresh)); err != nil {
		return nil, err
	}
	earlier, err := seen() // a letter that has moved meanwhile is in this list
	if err := cmp.Or(err, g.claim(ctx, opener, earlier)); err != nil {
		return nil, err
	}
	if len(earlier) > 0 {
		g.inbox.NoteSearched(earlier[len(earlier)-1].Number)
	}
	wasOffered := make(map[string]bool, len(loose))
	for _, p := range loose {
		wasOffered[p.ID] = true
	}
	left, err := g.inbox.Loose()
	return slices.DeleteFunc(left, func(p inbox.LoosePart) bool { return !wasOffered[p.ID] }), err
}

// claim lets each of the letters claim, unless it is known to have no parts.
func (g *gatherer) claim(ctx context.Context, opener *letter.Opener, entries []inbox.Entry) (err error) {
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
		free, _, _ = boltfile.FreeAt(g.inbox.PartsFolder()) // a disk that does not tell counts as full
	}
	return looseRoom(loose.Bytes(), free)
}

// looseRoom returns the size at which loose parts take as much as stays free. Each part that goes makes the disk freer.
func looseRoom(taken, free int64) int64 { return min(max(taken/2+free/2, minLooseRoom), maxLooseRoom) }

// dueParts returns how many of the oldest parts have waited too long, and how many after these exceed room or maxLooseFiles.
func dueParts(loose inbox.LooseParts, drained time.Time, room int64) (old, excess int) {
	for old < len(loose) && drained.Sub(loose[old].Saved) > looseLifetime {
		old++
	}
	young := loose[old:]
	for bytes := young.Bytes(); bytes > room || len(young)-excess > maxLooseFiles; excess++ {
		bytes -= young[excess].Bytes
	}
	return old, excess
}

func (g *gatherer) removeLoose(parts inbox.LooseParts, reason string) error {
	removed, err := g.inbox.RemoveLoose(parts)
	if len(removed) > 0 {
		g.Warnings.Warn("removed %s of parts of files without a message from %s, because %s", removed.Size(), g.inbox.PartsFolder(), reason)
	}
	return err
}

// tellOfLoose says how much waits, if that is more than the user knows. A command says it only once during an upload.
func (g *gatherer) tellOfLoose(loose inbox.LooseParts) {
	bytes, reported := loose.Bytes(), g.inbox.ReportedBytes()
	g.hasTold = g.hasTold && len(loose) > 0
	if bytes == reported || (bytes > reported && g.hasTold) {
		return
	}
	if bytes > reported {
		g.hasTold = true
		g.Warnings.Tell("%s, and are kept for a week if there is room", g.inbox.Describe(loose))
	}
	g.inbox.KeepReportedBytes(bytes)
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
