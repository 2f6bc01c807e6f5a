package notify

import (
	"maps"
	"net/url"
	"strings"
	"sync"
	"time"
)

const (
	maxHosts       = 1024
	minHostPause   = time.Minute // after a 429 without Retry-After; doubled after each
	maxHostPause   = time.Hour
	maxRetryAfter  = 24 * time.Hour
	hostRemembered = 2 * time.Hour // after the end of its pause

	// ntfy.sh takes 250 messages a day from a sender without an account. These make at most 240.
	ntfyHost     = "ntfy.sh"
	ntfyBurst    = 60
	ntfyInterval = 8 * time.Minute
)

// hosts keeps the calls for all mailboxes within the limits of the services that get them.
type hosts struct {
	maxShared time.Duration // see Options.MaxSharedPause

	mu       sync.Mutex       // guards the rest
	paused   map[string]pause // by host and port
	ntfyFull time.Time        // when the whole burst for ntfy.sh is available again
}

// pause is the time for which a host gets no calls.
type pause struct {
	until  time.Time
	length time.Duration
}

func hostOf(u *url.URL) string {
	host := strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	if port := u.Port(); port != "" && port != "443" && port != "80" {
		return host + ":" + port
	}
	return host
}

// take returns 0 and counts a call of a URL, or returns how long the call must wait.
func (h *hosts) take(u *url.URL) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	if wait := time.Until(h.paused[hostOf(u)].until); wait > 0 {
		return wait
	}
	// An account has its own limit, and UnifiedPush counts against the phone's limit.
	if q := u.Query(); hostOf(u) != ntfyHost || u.User != nil || q.Has("auth") || q.Has("up") {
		return 0
	}
	spent := max(time.Until(h.ntfyFull), 0)
	if wait := spent - (ntfyBurst-1)*ntfyInterval; wait > 0 {
		return wait
	}
	h.ntfyFull = time.Now().Add(spent + ntfyInterval)
	return 0
}

// refused pauses a host that has asked for that, and returns how long this URL must wait. retryAfter is 0 if the host
// has named no time.
func (h *hosts) refused(u *url.URL, retryAfter time.Duration) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.paused, func(_ string, p pause) bool { return time.Since(p.until) > hostRemembered })
	p, known := h.paused[hostOf(u)]
	switch left := time.Until(p.until); {
	case retryAfter > 0:
		p.length = max(min(retryAfter, maxRetryAfter), left)
	case left > 0:
		return left // this call began before the pause
	default:
		p.length = min(max(2*p.length, minHostPause), maxHostPause)
	}
	p.until = time.Now().Add(min(p.length, h.maxShared))
	if known || len(h.paused) < maxHosts {
		h.paused[hostOf(u)] = p
	}
	return p.length
}

// accepted forgets the pauses of a host that takes calls again.
func (h *hosts) accepted(u *url.URL) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if time.Until(h.paused[hostOf(u)].until) <= 0 {
		delete(h.paused, hostOf(u))
	}
}
