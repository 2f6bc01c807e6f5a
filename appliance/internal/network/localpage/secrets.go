package localpage

import (
	"crypto/rand"
	"crypto/sha256"
	"sync"
	"time"
)

const (
	linkLife = 10 * time.Minute
	// sessionLife counts from the last request of a session.
	sessionLife = 24 * time.Hour
	// maxSecrets is how many links, and how many sessions, are valid at the same time.
	maxSecrets = 16
)

// secrets are random texts that are valid for a limited time. It has only their hashes, so that the time
// of a comparison tells nothing about them. It is safe for concurrent use.
type secrets struct {
	life time.Duration

	mu    sync.Mutex // guards until
	until map[[sha256.Size]byte]time.Time
}

// add returns a new secret. If there are too many, the one that would expire first becomes invalid.
func (s *secrets) add() string {
	secret := rand.Text()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.until == nil {
		s.until = map[[sha256.Size]byte]time.Time{}
	}
	if len(s.until) >= maxSecrets {
		s.removeOldest()
	}
	s.until[sha256.Sum256([]byte(secret))] = time.Now().Add(s.life)
	return secret
}

func (s *secrets) removeOldest() {
	var oldest [sha256.Size]byte
	for hash, end := range s.until {
		if first, ok := s.until[oldest]; !ok || end.Before(first) {
			oldest = hash
		}
	}
	delete(s.until, oldest)
}

// spend reports whether a secret is valid, and makes it invalid.
func (s *secrets) spend(secret string) bool {
	hash := sha256.Sum256([]byte(secret))
	s.mu.Lock()
	defer s.mu.Unlock()
	end := s.until[hash]
	delete(s.until, hash)
	return time.Now().Before(end)
}

// renew reports whether a secret is valid, and extends its life.
func (s *secrets) renew(secret string) bool {
	hash := sha256.Sum256([]byte(secret))
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if !now.Before(s.until[hash]) {
		return false
	}
	s.until[hash] = now.Add(s.life)
	return true
}
