package receiving

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
)

// noticeInterval is the time between two rounds of questions for notices.
const noticeInterval = time.Minute

// lastCollect is the subject for what the last collect has found at all relays.
const lastCollect = "collect"

// warnings reports what a command finds, once for as long as it lasts.
type warnings struct {
	notify notice.Func

	mu       sync.Mutex          // guards reported
	reported map[string][]string // the keys are subjects
}

// update reports the texts that are new for a subject. If sure is true, it forgets the subject's other texts.
func (w *warnings) update(subject string, texts []string, sure bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.reported[subject]
	added := slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return slices.Contains(before, text) })
	for _, text := range added {
		w.notify.While("", func() bool { return w.has(text) })(notice.Notice{Kind: notice.Warning, Text: text})
	}
	if !sure {
		const most = 100
		texts = slices.Concat(added, before[:min(len(before), most)])
	}
	if w.reported == nil {
		w.reported = map[string][]string{}
	}
	w.reported[subject] = texts
}

// has reports whether a text still holds for any subject.
func (w *warnings) has(text string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, texts := range w.reported {
		if slices.Contains(texts, text) {
			return true
		}
	}
	return false
}

// unreadPlaces keeps the unread places that each relay has reported, so that one command adds them all.
type unreadPlaces struct {
	mu    sync.Mutex // guards found; held while reporting, so that the last warning is the newest
	found []findings // one for each relay, without notices
}

// warn notes the findings at relay i, and reports the warning for all relays if it has changed. If sure is false, a shorter
// list of places is ignored.
func (u *unreadPlaces) warn(a adviser, w *warnings, i int, f findings, sure bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if sure || len(f.unread) > len(u.found[i].unread) {
		u.found[i] = findings{address: f.address, unread: f.unread}
	}
	w.update("unread", a.noticesOf(u.found...), true)
}

// watchAll asks the relays for notices until ctx ends, and reports those that are new.
func (a adviser) watchAll(ctx context.Context, addresses []string, w *warnings) {
	unread := unreadPlaces{found: make([]findings, len(addresses))}
	var running sync.WaitGroup
	for i, address := range addresses {
		running.Go(func() {
			a.watchNotices(ctx, address, func(found findings, sure bool) {
				w.update(relayName(address), found.notices, sure)
				unread.warn(a, w, i, found, sure)
				w.update(lastCollect, nil, sure) // these findings are newer
			})
		})
	}
	running.Wait()
}

// watchNotices asks one relay for notices until ctx ends, and calls asked with the results of each round.
func (a adviser) watchNotices(ctx context.Context, address string, asked func(found findings, sure bool)) {
	for pause := minPause; ; pause = min(2*pause, noticeInterval) {
		limited, cancel := context.WithTimeout(ctx, a.noticeTimeout(address))
		found, sure := a.notices(limited, address)
		cancel()
		if ctx.Err() != nil {
			return
		}
		asked(found, sure)
		if sure {
			pause = noticeInterval
		}
		if times.Sleep(ctx, pause) != nil {
			return
		}
	}
}
