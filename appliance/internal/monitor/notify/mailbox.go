package notify

import (
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

const (
	maxTries = 3
	// maxPause is the longest time between two calls for a mailbox that gets mail and is not fetched.
	maxPause = 4 * time.Hour
	// memory is how long a mailbox is remembered after its last mail.
	memory = 24 * time.Hour
)

// mailbox is the state of a mailbox that has had mail.
type mailbox struct {
	url     string
	timer   *time.Timer // calls wake; nil before the first call has ended
	calling bool        // a call is in the queue, or is being made
	due     bool        // another call must be made
	mail    time.Time   // arrival of the newest mail
	arrived time.Time   // the same, or the last failure

	called    time.Time     // end of the last call
	pause     time.Duration // from then to the next call, if it is longer than the interval
	notBefore time.Time     // for the sake of the host, or of another relay
	fetched   bool          // during the call
	tries     int           // that have failed in a row
	failing   bool          // the last call has failed
}

// MailArrived calls the URLs of these mailboxes soon. It does not block. After a call for a mailbox, the next one
// waits until the interval has passed. The wait doubles with each call, up to four hours, until Fetched.
func (n *Notifier) MailArrived(mailboxes []string) {
	for _, name := range mailboxes {
		url := n.options.URL(name)
		if url == "" {
			continue
		}
		n.mu.Lock()
		m := n.mailboxes[name]
		if m == nil {
			m = &mailbox{}
			n.mailboxes[name] = m
		}
		if m.url != url {
			m.url, m.pause, m.notBefore = url, 0, time.Time{}
		}
		m.due, m.mail, m.arrived = true, time.Now(), time.Now()
		n.schedule(name, m)
		n.mu.Unlock()
	}
}

// Fetched tells the Notifier that the owner of a mailbox is looking at its mail. That mail needs no more calls, and
// the next call waits for the interval only. It does not block.
func (n *Notifier) Fetched(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if m := n.mailboxes[name]; m != nil {
		m.due, m.pause, m.tries, m.fetched = false, 0, 0, true
		n.schedule(name, m)
	}
}

// schedule queues the next call for a mailbox, sets its timer, or forgets it. If too many calls are due, it tries
// again after the interval. The caller must hold mu.
func (n *Notifier) schedule(name string, m *mailbox) {
	if m.calling {
		return // finish follows
	}
	if m.timer != nil {
		m.timer.Stop()
	}
	wait := max(time.Until(m.called.Add(max(m.pause, n.options.Interval))), time.Until(m.notBefore))
	remembered := time.Until(m.mail.Add(memory + n.options.Interval))
	switch {
	case remembered <= 0:
		n.setFailing(m, false)
		delete(n.mailboxes, name)
		return
	case !m.due:
		wait = remembered
	case wait > 0:
	case n.send(call{mailbox: name}):
		m.calling, m.due, m.fetched = true, false, false
		return
	default:
		wait = max(n.options.Interval, time.Second)
	}
	m.timer = time.AfterFunc(wait, func() { n.wake(name) })
}

func (n *Notifier) wake(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if m := n.mailboxes[name]; m != nil {
		n.schedule(name, m)
	}
}

// finish ends the call for a mailbox. record notes its result, and runs under mu.
func (n *Notifier) finish(name string, record func(m *mailbox)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	m := n.mailboxes[name]
	m.calling = false
	record(m)
	n.schedule(name, m)
}

// told notes that a call was made or given up, and doubles the pause unless the mail has been fetched.
func (m *mailbox) told(interval time.Duration) {
	m.called, m.tries = time.Now(), 0
	if !m.fetched {
		m.pause = min(max(2*m.pause, interval), maxPause)
	}
}

// postpone makes the call again after a while, unless the mail has been fetched.
func (m *mailbox) postpone(wait time.Duration) {
	m.due, m.notBefore = m.due || !m.fetched, time.Now().Add(wait)
}

// setFailing notes whether the last call for a mailbox has failed. The caller must hold mu.
func (n *Notifier) setFailing(m *mailbox, failing bool) {
	if m.failing == failing {
		return
	}
	m.failing = failing
	n.figures.change(func(f *status.Notifications) {
		if failing {
			f.Failing++
		} else {
			f.Failing--
		}
	})
}
