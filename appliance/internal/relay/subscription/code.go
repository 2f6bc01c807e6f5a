package subscription

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"fmt"
	"math/big"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/source"
)

const (
	codeTTL    = 10 * time.Minute
	maxGuesses = 5 // of one code
)

// pendingCode is a code that was sent to a URL.
type pendingCode struct {
	URL     string    `json:"url"`
	Code    string    `json:"code"`
	Guesses int       `json:"guesses"`
	Expires time.Time `json:"expires"`
}

func (c pendingCode) end() time.Time { return c.Expires }

// sendCode sends a new code for a mailbox, which replaces an older one.
func (s *Service) sendCode(ctx context.Context, key, target string, client source.Source, now time.Time) error {
	if s.limits.code(client, target) != nil {
		return ErrTooOften
	}
	n, err := rand.Int(rand.Reader, big.NewInt(1e8))
	if err != nil {
		return err
	}
	code := fmt.Sprintf("%08d", n)
	err = s.codes.change(ctx, func(codes map[string]pendingCode) error {
		codes[key] = pendingCode{URL: target, Code: code, Expires: now.Add(codeTTL)}
		return nil
	})
	if err != nil {
		return err
	}
	if !s.Send(target, fmt.Sprintf("%s is the code for notifications from %s. Ignore it if you did not ask for them.", code, s.options.Name)) {
		return ErrBusy
	}
	return nil
}

// redeem returns nil if code is the one that was sent to the URL, and otherwise ErrCode. A code is valid once,
// and ends after a few wrong guesses.
func (s *Service) redeem(ctx context.Context, key, target, code string) error {
	right := false
	err := s.codes.change(ctx, func(codes map[string]pendingCode) error {
		sent, ok := codes[key]
		if !ok || sent.URL != target {
			return ErrCode
		}
		right = subtle.ConstantTimeCompare([]byte(sent.Code), []byte(code)) == 1
		sent.Guesses++
		if right || sent.Guesses == maxGuesses {
			delete(codes, key)
		} else {
			codes[key] = sent
		}
		return nil
	})
	if err == nil && !right {
		return ErrCode
	}
	return err
}
