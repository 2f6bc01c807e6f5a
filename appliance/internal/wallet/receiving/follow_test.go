package receiving

import (
	"errors"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// passesIn does for a while what follow does on each look, and returns the number of passes and their output.
func passesIn(t *testing.T, d time.Duration, isDue func() bool, show func() error) (passes int, stdout string) {
	t.Helper()
	stdout, _ = wallettest.Printed(t, func() (err error) {
		for start := time.Now(); err == nil && time.Since(start) < d; time.Sleep(fileInterval) {
			if isDue() {
				passes++
				err = show()
			}
		}
		return err
	})
	return passes, stdout
}

func TestFollowLooksAtTheInboxOnlyAfterAChange(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		node := &downNode{}
		d := displayWithUnopened(t, node, "cid", 0)
		d.senders = newLookups(t.Context(), node, maxSenders)
		d.asker = d.senders.asker(0)
		f := follower{display: d}
		defer f.close()
		show := func() error { return f.show(t.Context()) }
		passesIn(t, time.Minute, f.isDue, show)
		if got, _ := passesIn(t, time.Hour, f.isDue, show); got > 0 {
			t.Errorf("%d passes without a change, want none", got)
		}
		other := d.inbox.Store()
		must(t, errors.Join(other.Save(client.Message{Envelope: "from another read"}), other.Sync()))
		passesIn(t, fileInterval, f.isDue, show)
		if d.shown != 1 {
			t.Errorf("%d messages are shown at the next look, want 1", d.shown)
		}
	})
}

func TestAFollowedConversationLooksAtItsFilesOnlyAfterAChange(t *testing.T) {
	r := newReader(t)
	ann := r.meet("ann")
	inBubble(t, func(t *testing.T) {
		v := conversationOf(t, r, "ann")
		show := func() error { return v.follow(t.Context()) }
		for want, change := range map[string]func(){
			"hers": func() { r.get(ann, "hers") },
			"mine": func() { r.write(ann.DID(), sent.Copy{Text: "mine"}, sent.Sent) },
		} {
			passesIn(t, time.Minute, v.isDue, show)
			if got, _ := passesIn(t, time.Hour, v.isDue, show); got > 0 {
				t.Errorf("%d passes without a change, want none", got)
			}
			change()
			if _, stdout := passesIn(t, fileInterval, v.isDue, show); textsIn(stdout) != want {
				t.Errorf("the next look prints %q, want %q", textsIn(stdout), want)
			}
		}
	})
}
