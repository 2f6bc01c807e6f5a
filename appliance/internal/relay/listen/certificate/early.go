package certificate

import (
	"errors"
	"io/fs"
	"time"
)

// firstPause is multiplied by four with each early renewal in a row, which allows five of them in the first week.
const firstPause = time.Hour

// early describes a certificate that was ordered on the ACME server's advice. For a while the
// server's advice cannot replace it, so that a server that always says "now" causes no loop of orders. It is stored, so
// that restarts cause none either.
type early struct {
	Serial   string    `json:"serial"`
	Obtained time.Time `json:"obtained"`
	InARow   int       `json:"inARow"`
}

// pauseEnd returns the time from which the server's advice counts again.
func (e early) pauseEnd(lifetime time.Duration) time.Time {
	if e.InARow < 1 {
		return time.Time{}
	}
	return e.Obtained.Add(min(firstPause<<(2*min(e.InARow-1, 8)), lifetime/6))
}

// noteEarly records that the certificate with a serial number has replaced the certificate of old.
func (a *ACME) noteEarly(domain, serial string, old plan) {
	e := early{Serial: serial, Obtained: a.wallClock().Round(0), InARow: 1}
	if e.Obtained.Sub(old.early.Obtained) < old.lifetime()/3 {
		e.InARow += old.early.InARow
	}
	if err := a.folder.storeEarly(domain, e); err != nil {
		a.log.Warn("the record of early renewals cannot be stored", "domain", domain, "cause", err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.early[domain] = e
}

// loadEarly reads the last early renewal of a domain.
func (a *ACME) loadEarly(domain string) {
	e, err := a.folder.early(domain)
	if err == nil {
		a.early[domain] = e
	} else if !errors.Is(err, fs.ErrNotExist) {
		a.log.Warn("the record of early renewals cannot be used", "domain", domain, "cause", err)
	}
}
