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
// all mail, and then scans the keys for mailboxes. Each step is a short call.
type survey struct {
	mu        sync.Mutex // guards the fields below; held during a step
	scanning  bool       // the index is compared
	pages     *pages
	mailboxes []string // that the scan has found, and that are not adopted yet
	begun     int      // rounds
	ended     int
	endedAt   time.Time
	restUntil time.Time // Figures makes no steps before
}

const (
	// surveyPause is the time between two rounds that nobody waits for.
	surveyPause = 30 * time.Second
	// backgroundSteps is how many steps such a round makes at a time.
	backgroundSteps = 4
	// maxSurveyTime is how long Figures waits for a round.
	maxSurveyTime = time.Second
	// longSurvey is the wait after which the server gets a rest, however often Figures is called.
	longSurvey = maxSurveyTime / 2

	inboxPrefix = "didcomm:inbox:"
)

// surveyIfDue continues a round, or begins one after the pause. Figures does not wait while it adopts a backlog.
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

func (s *Store) surveySome(ctx context.Context) error {
	v := &s.survey
	v.mu.Lock()
	defer v.mu.Unlock()
	for range backgroundSteps {
		if v.begun == v.ended && time.Since(v.endedAt) < surveyPause {
			break
		}
		if err := s.surveyStep(ctx); err != nil {
			return err
		}
	}
	return nil
}

// surveyNow ends a round that has begun and makes a new one, as far as its limits allow. It reports whether a round
// has ended meanwhile, or within the pause.
func (s *Store) surveyNow(ctx context.Context) (whole bool, err error) {
	v, start := &s.survey, time.Now()
	v.mu.Lock()
	defer v.mu.Unlock()
	if start.Before(v.restUntil) {
		return time.Since(v.endedAt) < surveyPause, nil
	}
	defer func() {
		if took := time.Since(start); took > longSurvey {
			v.restUntil = time.Now().Add(4 * took)
		}
	}()
	goal := v.begun + 1
	for v.ended < goal && time.Since(start) < maxSurveyTime {
		if err := s.surveyStep(ctx); errors.Is(err, storage.ErrMemoryFull) || errors.Is(err, errBacklog) {
			return false, nil // the index cannot grow, or surveyIfDue has much to do
		} else if err != nil {
			return false, err
		}
	}
	return time.Since(v.endedAt) < surveyPause, nil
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
		v.ended, v.endedAt = v.begun, time.Now()
	}
	return err
}

func (s *Store) compareMail(ctx context.Context) error {
	v := &s.survey
	page, err := s.reconcile(ctx, mailIndex, v.pages.cursor)
	if err != nil {
		return err
	}
	if v.pages.turn(page.next); v.pages.ended {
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
	r, err := s.callOnce(ctx, "adopt_mailboxes", anys(s.survey.mailboxes)...)
	if err == nil {
		s.survey.mailboxes = s.survey.mailboxes[r.number(0):]
	}
	return err
}
