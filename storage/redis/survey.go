package redis

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/storage"
)

// survey makes the totals agree with what the reference service has removed and added. A round compares the index of
// all mail, and then scans the keys for mailboxes. Each step is a short call. Without a sign of that service, a round
// advances only by the few steps of each look: see look.go.
type survey struct {
	mu        sync.Mutex // guards the fields below; held during a step
	scanning  bool       // the index is compared
	pages     *pages
	mailboxes []string // that the scan has found, and that are not adopted yet
	begun     int      // rounds
	ended     int
	goal      int       // the rounds up to this one are made without a pause
	endedAt   time.Time // of the last such round
	changed   bool      // a step has found a change since the last look began
	listings  string    // what the server said about them at the last look
	nextLook  time.Time // of the background
	restUntil time.Time // Figures makes no steps before
}

// isWhole reports whether no round is needed, or one has ended within the pause.
func (v *survey) isWhole() bool { return v.ended >= v.goal || time.Since(v.endedAt) < surveyPause }

const (
	// surveyPause is the longest time after a look or a round until the next look that nobody waits for.
	surveyPause = 30 * time.Second
	// backgroundSteps is how many steps a round that nobody waits for makes at a time.
	backgroundSteps = 4
	// maxSurveyTime is how long Figures waits for a round.
	maxSurveyTime = time.Second
	// longSurvey is the wait after which the server gets a rest, however often Figures is called.
	longSurvey = maxSurveyTime / 2

	inboxPrefix = "didcomm:inbox:"
)

// surveyIfDue continues a round that is needed, or looks after the pause. Figures does not wait while it adopts a backlog.
func (s *Store) surveyIfDue(ctx context.Context) error {
	err := s.surveySome(ctx)
	backlog, ok := errors.AsType[backlogError](err)
	if !ok {
		return err
	}
	if _, err := s.call(ctx, "check_memory"); err != nil {
		return err
	}
	return s.adoptBacklog(ctx, backlog.recipient)
}

func (s *Store) surveySome(ctx context.Context) (err error) {
	v := &s.survey
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.ended >= v.goal && !time.Now().Before(v.nextLook) {
		err = s.look(ctx)
	}
	for n := 0; err == nil && n < backgroundSteps && v.ended < v.goal; n++ {
		err = s.surveyStep(ctx)
	}
	return err
}

// surveyNow looks, and makes the rounds that are needed as far as its limits allow. It reports whether the survey is
// whole.
func (s *Store) surveyNow(ctx context.Context) (whole bool, err error) {
	v, start := &s.survey, time.Now()
	v.mu.Lock()
	defer v.mu.Unlock()
	if start.Before(v.restUntil) {
		return v.isWhole(), nil
	}
	defer func() {
		if took := time.Since(start); took > longSurvey {
			v.restUntil = time.Now().Add(4 * took)
		}
	}()
	err = s.look(ctx)
	for err == nil && v.ended < v.goal && time.Since(start) < maxSurveyTime {
		err = s.surveyStep(ctx)
	}
	if cannotAdopt(err) {
		return false, nil
	}
	return v.isWhole(), err
}

// cannotAdopt reports whether a step has found mail for which the index cannot grow, or a backlog for surveyIfDue.
func cannotAdopt(err error) bool {
	return errors.Is(err, storage.ErrMemoryFull) || errors.Is(err, errBacklog)
}

// surveyStep makes one call. The caller holds survey.mu.
func (s *Store) surveyStep(ctx context.Context) (err error) {
	v := &s.survey
	if v.begun == v.ended {
		v.begun, v.scanning, v.pages = v.begun+1, false, s.pages()
	}
	switch {
	case len(v.mailboxes) > 0:
		err = s.adoptFound(ctx)
	case v.scanning:
		err = s.findMailboxes(ctx)
	default:
		return s.compareMail(ctx)
	}
	if err == nil && v.pages.ended && len(v.mailboxes) == 0 {
		v.ended = v.begun
		if v.ended <= v.goal {
			v.endedAt, v.nextLook = time.Now(), s.nextLook()
		}
	}
	return err
}

func (s *Store) compareMail(ctx context.Context) error {
	v := &s.survey
	page, err := s.reconcile(ctx, mailIndex, v.pages.cursor)
	if err != nil {
		return err
	}
	v.changed = v.changed || page.removed > 0
	v.pages.turn(page.next)
	if v.pages.ended {
		v.scanning, v.pages = true, s.pages()
	}
	return nil
}

func (s *Store) findMailboxes(ctx context.Context) error {
	keys, next, err := s.scan(ctx, s.survey.pages.cursor, inboxPrefix+"*", "set")
	if err != nil {
		return err
	}
	for _, key := range keys {
		s.survey.mailboxes = append(s.survey.mailboxes, strings.TrimPrefix(key, inboxPrefix))
	}
	s.survey.pages.turn(next)
	return nil
}

func (s *Store) adoptFound(ctx context.Context) error {
	v := &s.survey
	r, err := s.callOnce(ctx, "adopt_mailboxes", anys(v.mailboxes)...)
	if err == nil {
		v.mailboxes, v.changed = v.mailboxes[r.number(0):], v.changed || r.number(1) == 1
	}
	return err
}
