package redis

import (
	"context"
	"time"
)

// lookSteps is how many steps a look makes at most. That is a whole round in a small store.
const lookSteps = 3

// look asks for a new round of the survey at first, and after a sign of the reference service. Its work does not depend
// on the size of the store. The caller holds survey.mu.
func (s *Store) look(ctx context.Context) error {
	v := &s.survey
	if err := s.dropExpired(ctx); err != nil {
		return err
	}
	listings, err := s.listings(ctx)
	if err != nil {
		return err
	}
	v.changed = v.goal == 0 || listings != v.listings
	v.listings, v.nextLook = listings, s.nextLook()
	if !v.changed && v.ended >= v.goal {
		err = s.sample(ctx)
	}
	if v.changed || cannotAdopt(err) {
		v.goal = v.begun + 1
	}
	return err
}

// nextLook returns when the background looks again. The pause is a small part of the life of mail, because an inbox that
// the reference service has emptied looks expired after that life.
func (s *Store) nextLook() time.Time { return time.Now().Add(min(surveyPause, s.markInterval())) }

// dropExpired removes some expired mail from the totals. A sample would take it for mail that the reference service has
// removed.
func (s *Store) dropExpired(ctx context.Context) error {
	_, expired, err := s.totals(ctx)
	if expired {
		_, err = s.call(ctx, "expire")
	}
	return err
}

// listings returns a text that changes when the reference service lists a mailbox, as it does for each deposit and
// fetch. No relay of this version sends that command.
func (s *Store) listings(ctx context.Context) (string, error) {
	c, err := s.connect(ctx)
	if err != nil {
		return "", err
	}
	defer s.release(c)
	info, err := readInfo(c, "commandstats")
	return info["cmdstat_smembers"], s.explain(err)
}

// sample advances the survey, at most until it has compared one page of mailboxes or ended a round.
func (s *Store) sample(ctx context.Context) error {
	v := &s.survey
	for range lookSteps {
		adopts := len(v.mailboxes) > 0
		if err := s.surveyStep(ctx); err != nil || adopts || v.ended == v.begun {
			return err
		}
	}
	return nil
}
