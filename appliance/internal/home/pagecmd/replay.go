package pagecmd

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/replay"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// question is the reason why a replay needs the owner's yes.
type question string

func (q question) Error() string { return string(q) }

// replay answers when holdmail hook replay would end. If pull does not run, that is when the program has ended, which a
// closed tab must not bring about. It may answer with 409 and a question instead. The parameter again is the owner's yes.
func (s *server) replay(w http.ResponseWriter, r *http.Request) error {
	number, err := parseNumber(r.PathValue("number"))
	if err != nil {
		return err
	}
	s.replaying.RLock()
	defer s.replaying.RUnlock()
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // fails if the browser has gone
	if err := deliverylog.CheckAnswers(s.ctx, history.Client{Socket: s.log.socket()}); err != nil {
		return err
	}
	stored, err := s.log.request(s.ctx, number)
	if err != nil {
		return err
	}
	s.keepTries(stored.Entry)
	defer s.searches.forget(number)
	run := s.replayOwed
	if r.FormValue("again") != "" {
		run = s.replayAnyway
	}
	found, err := run(stored)
	if q, asks := errors.AsType[question](err); asks {
		http.Error(w, string(q), http.StatusConflict)
		return nil
	}
	if err != nil {
		return err
	}
	s.page.SendJSON(w, s.rows(found, maskFor(s.knownHooks(), found...)))
	return nil
}

// keepTries remembers the results of an event, which a replay removes from the log.
func (s *server) keepTries(e journal.Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range e.Targets {
		if t.Tries > 0 && !hasTry(s.tries[e.Number], t) {
			s.tries[e.Number] = slices.Insert(s.tries[e.Number], 0, t)
		}
	}
}

// earlierTries returns the remembered results that an event no longer has, the newest first.
func (s *server) earlierTries(e journal.Entry) []journal.Target {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.tries[e.Number]), func(t journal.Target) bool { return hasTry(e.Targets, t) })
}

func hasTry(all []journal.Target, t journal.Target) bool {
	return slices.ContainsFunc(all, func(o journal.Target) bool { return o.To == t.To && o.Tries == t.Tries && o.LastTry.Equal(t.LastTry) })
}

func idsOf(e journal.Entry) []string { return []string{strconv.FormatUint(e.Number, 10)} }

// replayOwed replays a delivery to the targets that have not had its event. It returns a question if all have had it, or if a
// failed one may have had the event from a resend that pull cannot recognise.
func (s *server) replayOwed(stored history.Request) ([]journal.Entry, error) {
	ctx, cancel := context.WithTimeout(s.ctx, replay.SearchTimeout)
	defer cancel()
	doubt := replay.Doubt(askLog(s.log, func(log deliverylog.Log) (*journal.Equal, error) {
		return replay.FindEqual(ctx, log, s.log.key, s.hookOf(stored.Entry), stored)
	}))
	if doubt != "" {
		return nil, question(doubt)
	}
	found, err := replay.Run(s.ctx, s.flags, history.Selection{IDs: idsOf(stored.Entry), Owed: true}, "")
	if err == nil && len(found) == 0 {
		return nil, question("The program has had this event, or another delivery takes its place. A replay may do the work twice.")
	}
	return found, err
}

// replayAnyway replays a delivery to the targets that have missed it. Without such a target, it replays to all.
func (s *server) replayAnyway(stored history.Request) (found []journal.Entry, err error) {
	e := stored.Entry
	targets := e.MissedTargets(s.hookOf(e).To)
	hasOthers := slices.ContainsFunc(e.Targets, func(t journal.Target) bool { return !t.Extra && !t.Missed() })
	if len(targets) == 0 || !hasOthers {
		targets = []string{""} // all its own
	}
	for _, to := range targets {
		if found, err = replay.Run(s.ctx, s.flags, history.Selection{IDs: idsOf(e)}, to); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// hookOf returns the hook of a delivery.
func (s *server) hookOf(e journal.Entry) pull.Hook {
	hooks, _ := s.readHooks() // the state has the error
	return replay.HookOf(hooks, e)
}
