package sending

import (
	"context"
	"crypto/sha256"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// TestTheOutboxKeepsItsPromisesForParts runs random histories of one message to two relays, and compares them with a model:
//
//   - A relay gets a letter only when it has all its parts, and "sent" means that one has got it.
//   - The message keeps its bytes until it has ended, so that its recipient sees it once.
//   - A relay gets a confirmed part again only after a kill, when it is old or lost, or when its letter was given up.
//   - What waits or was killed arrives without its command, also if it began whole. Nothing follows a cancellation.
//   - What was given up can be tried again, unless it is damaged.
//   - No parts stay without a letter.
//   - A relay gets raw parts only while its offer announces them.
//
// With several posts at a time, a refusal breaks off the others, whose parts may therefore go again.
func TestTheOutboxKeepsItsPromisesForParts(t *testing.T) {
	t.Run("one at a time", func(t *testing.T) { checkHistories(t, newUploading(t, 2)) })
	t.Run("several at a time", func(t *testing.T) { checkHistories(t, newUploadingAtOnce(t, 2)) })
}

func checkHistories(t *testing.T, u uploading) {
	wallettest.Printed(t, func() error {
		rapid.Check(t, func(rt *rapid.T) {
			u.Mail = t.TempDir()
			h := &history{t: t, rt: rt, uploading: u, draft: album("hi", partsPerSave+2)}
			h.forgetParts()
			steps := map[string]func(){"send": h.sendIt, "retry": h.retry, "cancel": h.cancel, "damage": h.damage, "day": h.waitADay, "week": h.waitAWeek, "lose": h.lose, "revive": h.revive}
			h.sendIt()
			for range rapid.IntRange(1, 5).Draw(rt, "steps") {
				steps[rapid.SampledFrom(strings.Fields("day retry lose send retry week send cancel damage revive")).Draw(rt, "step")]()
			}
			h.finish()
		})
		return nil
	})
}

// history is one run of the model.
type history struct {
	t  *testing.T
	rt *rapid.T
	uploading
	draft Draft

	mu         sync.Mutex                            // guards confirmed during a command
	confirmed  map[string]map[[sha256.Size]byte]bool // the parts that the sender knows each relay to have
	arrived    *[sha256.Size]byte                    // the digest of the message, until that ends
	isDamaged  bool                                  // the letter may lose its content
	isHarmed   bool                                  // the open letter may be given up
	isMended   bool                                  // the relays take all kinds of parts
	staysWhole bool                                  // the outbox cannot give the letter another shape, so the mended relays take it whole
	isRefused  bool                                  // a proxy has refused the whole message
}

// trouble is what happens to a relay after so many posts. -1 also hits the query for its offer.
type trouble struct {
	After int
	What  string
}

func (h *history) drawTroubles() (troubles []trouble) {
	for range h.relays {
		what := rapid.SampledFrom(strings.Fields("down kill none lose interrupt page full unconfirmed cancel")).Draw(h.rt, "trouble")
		troubles = append(troubles, trouble{rapid.SampledFrom([]int{3, len(h.draft.files), partsPerSave + 1, -1, 0}).Draw(h.rt, "after"), what})
	}
	return troubles
}

// open returns the newest letter, and whether it may still be delivered.
func (h *history) open() (l outbox.Letter, isOpen bool) {
	if letters := h.letters(h.t); len(letters) > 0 {
		l = letters[len(letters)-1]
	}
	return l, l.IsOpen()
}

// run runs a command, while a proxy refuses whole messages. It returns the command's error, and whether it was killed.
func (h *history) run(troubles []trouble, run func(context.Context) error) (isKilled bool, err error) {
	ctx, interrupt := context.WithCancel(h.t.Context())
	defer interrupt()
	var atKill string
	var cancelling sync.WaitGroup
	isCancelled, isAlone := false, maxInFlight == 1
	for i, f := range h.relays {
		posts := 0
		offer := rawOffer
		if !h.isMended {
			offer = rapid.SampledFrom([]string{rawOffer, roomyOffer}).Draw(h.rt, "offer")
		}
		f.change(func() { f.offer = offer })
		f.answerWith(func(q request) answer {
			h.mu.Lock()
			defer h.mu.Unlock()
			switch {
			case q.kind == 'w' && troubles[i].After < 0 && troubles[i].What == "page":
				return errorPage
			case q.kind == 'w' && !h.staysWhole:
				h.isRefused = true
				return proxyLimit
			case q.isRaw && offer != rawOffer:
				h.rt.Errorf("relay %d gets a raw part that it has not announced", i)
			case isCancelled && q.kind != 'g' && (isAlone || q.kind != 'p'):
				h.rt.Errorf("%c is posted after a cancellation", q.kind)
			case q.kind == 'p' && h.confirmed[f.url][q.digest] && isAlone:
				h.rt.Errorf("relay %d gets a part again that it has confirmed", i)
			}
			isHit := troubles[i].After < 0 || q.kind != 'g' && posts >= troubles[i].After
			if q.kind != 'g' {
				posts++
			}
			switch what := troubles[i].What; {
			case !isHit || what == "none" || what == "cancel" && q.kind == 'g':
			case what == "lose":
				if posts == troubles[i].After+1 {
					f.lose()
					clear(h.confirmed[f.url])
				}
			case what == "kill" && atKill == "":
				atKill = h.t.TempDir()
				copyFolder(h.t, h.Mail, atKill)
				fallthrough
			case what == "interrupt":
				interrupt()
				return answer{status: -relayOff.status}
			case what == "cancel":
				isCancelled = true
				e, _ := h.open()
				cancelling.Go(func() { h.retrier().Cancel(h.t.Context(), []string{"all"}) })
				for paths.Exists(outbox.In(h.Mail).Files(e.ID)[0] + ".parts") {
					time.Sleep(time.Millisecond)
				}
			default:
				return map[string]answer{"down": relayOff, "kill": relayOff, "page": errorPage, "full": mailboxFull, "unconfirmed": {status: -relayOff.status}}[what]
			}
			if q.kind == 'p' && !f.refusesReceipt(q.Request) {
				h.confirmed[f.url][q.digest] = true
			}
			return answer{}
		})
	}
	err = run(ctx)
	cancelling.Wait()
	for _, f := range h.relays {
		f.awaitPosts(h.t) // the next command has other offers and troubles
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if atKill != "" {
		h.Mail = atKill
		h.forgetConfirmations()
	}
	return atKill != "", err
}

func copyFolder(t *testing.T, from, to string) {
	wallettest.WantError(t, filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		target := to + strings.TrimPrefix(path, from)
		if err != nil || d.IsDir() {
			return os.MkdirAll(target, 0o700)
		}
		content, err := os.ReadFile(path)
		if err != nil { // it is gone, or Windows refuses to read a lock
			return nil
		}
		return os.WriteFile(target, content, 0o600)
	}), "")
}

// check looks at what a command has done. isSent means that it has said "sent".
func (h *history) check(isSent bool) {
	var arrivals []arrival
	for _, f := range h.relays {
		_, taken := f.take()
		arrivals = append(arrivals, taken...)
	}
	for _, m := range arrivals {
		if !m.is(h.draft) {
			h.rt.Fatal("a relay has got a letter without all its parts")
		}
		if h.arrived != nil && *h.arrived != m.digest {
			h.rt.Fatal("the message has arrived with other bytes, so it is shown twice")
		}
		h.arrived = &m.digest
	}
	e, isOpen := h.open()
	if (isSent || e.State == outbox.Sent) && h.arrived == nil {
		h.rt.Fatal("the message is sent, and no relay has it")
	}
	if isKept := e.State != "" && e.Size > 0; isKept && h.arrived != nil && !e.MayHaveArrived() {
		h.rt.Fatal("a relay has the message, and its record denies that")
	}
	if e.State == outbox.GivenUp && !h.isHarmed {
		h.rt.Fatalf("the message is given up: %s", e.Reason)
	}
	if e.State == outbox.GivenUp && !h.isDamaged && !e.IsRevivable() {
		h.rt.Fatalf("the message has lost its files: %s", e.Reason)
	}
	if e.State == outbox.GivenUp {
		h.forgetConfirmations()
	}
	if !isOpen && e.State != outbox.Sent && !e.IsRevivable() {
		h.arrived = nil
	}
	if left, _ := filepath.Glob(filepath.Join(string(outbox.In(h.Mail)), "*.parts")); e.Upload == nil && len(left) > 0 {
		h.rt.Fatalf("parts stay for a letter that is %q", e.State)
	}
}

func (h *history) sendIt() {
	s := h.Send
	s.NoOutbox = rapid.IntRange(0, 3).Draw(h.rt, "flag") == 3
	if e, _ := h.open(); !e.IsRepeatable(true) { // the command sends another message, so the history of this one ends
		h.Mail, h.arrived, h.isHarmed, h.isDamaged, h.isRefused = h.t.TempDir(), nil, false, false, false
		s.Mail = h.Mail
	}
	isKilled, err := h.run(h.drawTroubles(), func(ctx context.Context) error { return s.sendDraft(ctx, h.draft) })
	h.check(err == nil && !isKilled)
	if e, _ := h.open(); isKilled && !s.NoOutbox && e.Upload != nil && e.Unattended().State == outbox.Started {
		h.rt.Fatal("a killed upload needs its repeat")
	}
}

func (h *history) retry() {
	h.run(h.drawTroubles(), func(ctx context.Context) error { return h.retrier().SendWaiting(ctx) })
	h.check(false)
}

func (h *history) cancel() {
	if err := h.retrier().Cancel(h.t.Context(), []string{"all"}); err != nil {
		h.rt.Fatal(err)
	}
	if _, isOpen := h.open(); isOpen {
		h.rt.Fatal("the letter stays after its cancellation")
	}
	h.check(false)
}

// damage changes a byte of the parts, or cuts them off there.
func (h *history) damage() {
	e, _ := h.open()
	if e.Upload == nil {
		return
	}
	path := outbox.In(h.Mail).Files(e.ID)[0] + ".parts"
	parts, _ := os.ReadFile(path)
	at := max(0, len(parts)-1) * rapid.IntRange(0, 10).Draw(h.rt, "tenths") / 10
	if len(parts) == 0 || rapid.Bool().Draw(h.rt, "cut") {
		parts = parts[:at]
	} else {
		parts[at] ^= 1
	}
	wallettest.WantError(h.t, os.WriteFile(path, parts, 0o600), "")
	h.isHarmed, h.isDamaged = true, true
}

// lose lets the relays lose all parts, and know that.
func (h *history) lose() {
	h.forgetConfirmations()
	for _, f := range h.relays {
		f.lose()
	}
}

func (h *history) revive() {
	if e, _ := h.open(); e.IsRevivable() {
		wallettest.WantError(h.t, h.retrier().Revive([]string{e.ID}), "")
		h.isHarmed = h.isDamaged
	}
}

func (h *history) forgetConfirmations() {
	h.confirmed = map[string]map[[sha256.Size]byte]bool{}
	for _, f := range h.relays {
		h.confirmed[f.url] = map[[sha256.Size]byte]bool{}
	}
}

func (h *history) forgetParts() {
	h.forgetConfirmations()
	for _, f := range h.relays {
		f.change(func() { clear(f.parts) })
	}
}

// waitADay lets the relays lose all parts.
func (h *history) waitADay() {
	h.forgetParts()
	editAll(h.t, h.Mail, func(l *outbox.Letter) { // a held letter grows older too
		if l.Upload != nil {
			for url, has := range l.Upload.Progress {
				l.Upload.Progress[url] = outbox.Confirmed{Parts: has.Parts, Since: has.Since.Add(-25 * time.Hour)}
			}
		}
	})
}

func (h *history) waitAWeek() {
	h.waitADay()
	h.edit(h.t, func(l *outbox.Letter) { l.Since, h.isHarmed = l.Since.Add(-outbox.TTL), true })
}

// finish mends the relays, and has the outbox send what waits.
func (h *history) finish() {
	h.isMended = true
	h.edit(h.t, func(l *outbox.Letter) { l.NextTry = time.Time{} })
	before, _ := h.open()
	h.staysWhole = before.Upload == nil && (before.MayHaveArrived() || !h.isRefused)
	for range 2 { // the first round may give an expired letter up
		h.run(slices.Repeat([]trouble{{What: "none"}}, len(h.relays)), func(ctx context.Context) error { return h.retrier().SendWaiting(ctx) })
		h.check(false)
		h.revive()
	}
	isDue := before.Unattended().State == outbox.Waiting || before.IsRevivable()
	if after, _ := h.open(); isDue && !h.isDamaged && after.State != outbox.Sent {
		h.rt.Fatalf("the letter has waited, and is now %s: %s", after.State, after.Reason)
	}
}
