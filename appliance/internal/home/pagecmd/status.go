package pagecmd

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/pullcmd"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/monitor/homedoctor"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// tone says in which colour the page shows a state. The words always tell it too.
type tone string

const (
	good    tone = "good"
	bad     tone = "bad"
	neutral tone = ""
)

// card is a box at the top of the page.
type card struct {
	Tone   tone   `json:"tone"`
	Title  string `json:"title"`
	Detail string `json:"detail"`
}

// lastStatus returns nil if pull has not run. doctor reports a status that cannot be read.
func (s *server) lastStatus() *homedoctor.PullStatus {
	last, _ := home.ReadStatus(filepath.Join(s.log.folder, settings.StatusName))
	return last
}

// pullCard describes holdmail pull. runs tells whether it, or a replay in its place, has the log. listed are the events on
// the screen, which can be newer than the status.
func (s *server) pullCard(runs bool, listed []journal.Entry, m mask) card {
	last := s.lastStatus()
	start := fmt.Sprintf("Start it with %s.", service.StartCommand())
	switch {
	case !runs && last == nil:
		return card{bad, "pull has not run yet", start}
	case !runs:
		return card{bad, "pull is not running", start}
	case pullcmd.IsReplaying(s.log.folder):
		return card{bad, "pull is not running", "A replay is under way, and fetches no new event. " + start}
	case last == nil:
		return card{good, "pull is running", "It is calling the relay."}
	case last.Trouble != "" || last.Handler != "":
		return card{bad, "pull is running, with a problem", m.show(cmp.Or(last.Trouble, last.Handler))}
	case last.RefusedForTime > 0:
		return card{bad, "pull is running, with a problem", "It leaves events at the relay because of their time. Run holdmail doctor home."}
	}
	var n, running int64
	for _, e := range listed {
		if e.Waits() {
			n++
		}
		if slices.ContainsFunc(e.Targets, func(t journal.Target) bool { return t.State == journal.Waiting && !t.Running.IsZero() }) {
			running++
		}
	}
	detail := waiting(max(n, last.Waiting)-running) + " for a program."
	if running > 0 {
		detail = fmt.Sprintf("Running now: %d. %s", running, detail)
	}
	return card{good, "pull is running", detail}
}

// stuckCard describes a pull that does not answer, as after Ctrl-Z.
func stuckCard() card {
	return card{bad, "pull is stuck", fmt.Sprintf("It does not answer. If you have paused it with Ctrl-Z, continue it. Otherwise run %s.", service.RestartCommand())}
}

// waiting returns the start of a sentence, such as "2 events wait".
func waiting(n int64) string {
	switch n {
	case 0:
		return "No event waits"
	case 1:
		return "1 event waits"
	}
	return fmt.Sprintf("%d events wait", n)
}

// The relay is called only while somebody sees the page.
const (
	relayInterval = 10 * time.Second // between two calls
	quietInterval = time.Minute      // takes its place while pull keeps the queue empty
	relayTimeout  = time.Minute      // leaves time for Tor
)

// relayWatch knows what waits at the relay, without making its caller wait. It is safe for concurrent use.
type relayWatch struct {
	ask   func(context.Context) (pull.RelayStatus, error)
	calls sync.WaitGroup

	mu       sync.Mutex // guards the rest
	isAsking bool
	answered time.Time // is zero until the first call has ended
	status   pull.RelayStatus
	err      error
}

// askRelay returns a function that calls the relay as pull does, by the same rule for Tor and proxies.
func askRelay(s settings.Settings, keyFile, state string) func(context.Context) (pull.RelayStatus, error) {
	flags := home.Flags{Settings: s, Relay: s.Setting(settings.RelayVariable), Socks: s.Setting(settings.SocksVariable), Key: keyFile, State: state}
	computer, errOpen := flags.Open()
	if flags.Relay == "" {
		errOpen = s.ErrUnset(settings.RelayVariable)
	}
	return func(ctx context.Context) (pull.RelayStatus, error) {
		if errOpen != nil {
			return pull.RelayStatus{}, errOpen
		}
		status, err := computer.Relay.Status(ctx)
		if err != nil {
			return status, err
		}
		return status, status.CheckKey(computer.Key)
	}
}

// card describes the last answer, and starts a call if that is old. The call ends with ctx.
func (w *relayWatch) card(ctx context.Context, isPullWell bool, m mask) card {
	w.mu.Lock()
	defer w.mu.Unlock()
	interval := relayInterval
	if isPullWell && w.err == nil && w.status.Depth == 0 {
		interval = quietInterval
	}
	if !w.isAsking && ctx.Err() == nil && time.Since(w.answered) >= interval {
		w.isAsking = true
		w.calls.Go(func() { w.call(ctx) })
	}
	switch {
	case w.answered.IsZero():
		return card{neutral, "Asking the relay…", ""}
	case w.err != nil:
		return card{bad, "The relay cannot be asked", m.show(w.err.Error())}
	case w.status.Depth == 0 || w.status.Oldest == nil:
		return card{neutral, waiting(w.status.Depth) + " at the relay", "Checked at " + w.answered.Format(time.TimeOnly) + "."}
	}
	return card{neutral, waiting(w.status.Depth) + " at the relay", "The oldest came on " + time.UnixMilli(*w.status.Oldest).Format(time.Stamp) + "."}
}

func (w *relayWatch) call(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, relayTimeout)
	defer cancel()
	status, err := w.ask(ctx)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.status, w.err, w.answered, w.isAsking = status, err, time.Now(), false
}

// wait returns once no call runs. The context of card must have ended.
func (w *relayWatch) wait() {
	w.mu.Lock()
	isAsking := w.isAsking
	w.mu.Unlock()
	if isAsking {
		w.calls.Wait()
	}
}
