package homedoctor

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/alert"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/internal/monitor/push"
	"github.com/holdmail/holdmail/appliance/status"
)

// Watch posts the problems that a check finds to a URL: each new one with its remedy, a reminder once a week, and its
// end. A problem about past events has no reminder and no end, and is posted again after more of them. Hints are not posted.
// DIDs, the ids of hooks and the secrets in URLs are removed from the texts.
type Watch struct {
	AlertURL     string // without it, Check is not called
	HeartbeatURL string // gets a GET every five minutes; may be ""
	// Alive, if not nil, reports whether a heartbeat may be sent.
	Alive func(ctx context.Context) bool

	TorProxy string // host and port of Tor's SOCKS5 proxy, for onion URLs; may be ""
	FindTor  bool   // without TorProxy, Tor is looked for as an outgoing.Rule says
	OnlyTor  bool   // all URLs outside the local network are called through TorProxy, or not at all
	// Proxy, if not nil, chooses the proxy for a URL outside the local network, like that of an http.Transport. For a call
	// through TorProxy, it supplies only the login.
	Proxy func(*http.Request) (*url.URL, error)

	StateFile string // remembers what was posted, so that a restart repeats nothing; its folder must exist
	Name      string // the first line of each post, such as "holdmail pull on laptop"

	// Check returns all findings after doctor.Dismissed.Apply. A problem that it leaves out has ended.
	Check func(ctx context.Context) []doctor.Finding
	Log   *slog.Logger // gets the failures of calls; may be nil

	// Posted, if not nil, gets the result of each post. An error does not contain the URL.
	Posted func(error)
}

// Run checks within a minute and then every five minutes, until ctx ends. It posts a change once a second check has
// confirmed it, and repeats a post that fails. Without a URL it returns at once.
func (w Watch) Run(ctx context.Context) {
	if w.AlertURL != "" || w.HeartbeatURL != "" {
		w.watcher().Run(ctx)
	}
}

// Once checks once, and posts what has changed since the last call with this StateFile. It logs and returns the error
// of a post that fails, which the next call repeats.
func (w Watch) Once(ctx context.Context) error { return w.watcher().Once(ctx, time.Now()) }

func (w Watch) watcher() *alert.Watcher {
	way := push.Rule{TorProxy: w.TorProxy, FindTor: w.FindTor, OnlyTor: w.OnlyTor, Proxy: w.Proxy}
	return alert.New(alert.Options{
		AlertURL: w.AlertURL, HeartbeatURL: w.HeartbeatURL, Alive: w.Alive, Way: way,
		StateFile: w.StateFile, Name: w.Name, OtherKinds: true, Check: w.check, Log: w.Log, Posted: w.Posted,
	})
}

func (w Watch) check(ctx context.Context, _ time.Time, _ bool) (r alert.Result) {
	if w.AlertURL == "" {
		return r
	}
	for _, f := range w.Check(ctx) {
		if f.Unread != "" {
			r.Unread = append(r.Unread, f.Unread)
		}
		switch {
		case f.Wrong():
			p := status.Problem{Kind: string(problemkind.Kind(f.Kind).OrOther(f.Last)), Subject: f.Subject, Text: f.Text, Remedy: f.Do, Count: f.Count, Last: f.Last}
			r.Problems = append(r.Problems, alert.Problem{Problem: p, Key: cmp.Or(f.Key, f.Text), Unsure: f.Unsure})
		case f.Lasting:
			r.Dismissed = append(r.Dismissed, f.Key)
		case f.Key != "" && f.Hint != "":
			r.Untested = append(r.Untested, f.Key)
		}
	}
	return r
}
