package notifications

import (
	"cmp"
	"slices"
	"sync"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/monitor/notify"
	"github.com/holdmail/holdmail/appliance/status"
)

// listed remembers how the last call of each URL in the list of owners has ended.
type listed struct {
	owners Owners

	mu      sync.Mutex       // guards results
	results map[string]error // by URL
}

func (l *listed) called(url string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.results[url] = err
}

// result is what is known about the URL of a listed owner.
type result struct {
	owner   did.ID
	url     string
	called  bool  // since the start
	failure error // of the last call
}

// results returns a result for each listed owner that has a URL, in the order of their DIDs.
func (n Service) results() (all []result) {
	if n.listed == nil {
		return nil
	}
	for owner := range n.listed.owners.All() {
		if url := n.listed.owners.URL(string(owner)); url != "" {
			all = append(all, result{owner: owner, url: url})
		}
	}
	slices.SortFunc(all, func(a, b result) int { return cmp.Compare(a.owner, b.owner) })
	n.listed.mu.Lock()
	defer n.listed.mu.Unlock()
	for i, r := range all {
		all[i].failure, all[i].called = n.listed.results[r.url]
	}
	return all
}

// Status returns the figures of each kind of URL that has been called, or cannot be.
func (n Service) Status() (all []status.Notifications) {
	for _, notifier := range n.All {
		s := notifier.Status()
		if s.Of == status.ListedURLs {
			n.addResults(&s)
		} else {
			s.NoProxy = n.way.OnlyTor && n.way.TorProxy == "" && n.Clients.Len() > 0
		}
		if s.Sent+s.Failed > 0 || s.NoProxy {
			all = append(all, s)
		}
	}
	return all
}

// addResults counts a URL as failing until it works or leaves the list.
func (n Service) addResults(s *status.Notifications) {
	s.Failing = 0
	for _, r := range n.results() {
		s.NoProxy = s.NoProxy || n.way.Forbids(r.url)
		if r.failure != nil {
			s.Failing++
			s.Reason, s.Limited = r.failure.Error(), notify.IsLimited(r.failure)
		}
	}
}

// Unconfirmed returns the URLs of listed owners whose last call has failed, and those that were not called since the start.
func (n Service) Unconfirmed() (failing, untested []string) {
	for _, r := range n.results() {
		switch {
		case !r.called:
			untested = append(untested, r.url)
		case r.failure != nil:
			failing = append(failing, r.url)
		}
	}
	return failing, untested
}

// WhoseURLFails returns the listed owners whose last call has failed.
func (n Service) WhoseURLFails() (owners []did.ID) {
	for _, r := range n.results() {
		if r.failure != nil {
			owners = append(owners, r.owner)
		}
	}
	return owners
}
