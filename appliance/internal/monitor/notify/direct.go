package notify

import (
	"context"
	"errors"
	"net/http"
)

// Post sends a text to a URL once, within the limits of its service, and returns nil if the URL has accepted it. It
// does not need Run. The error is one of a few fixed texts, without the URL.
func (n *Notifier) Post(ctx context.Context, url, text string) error {
	return n.PostAlert(ctx, url, "", text, false)
}

// PostAlert is like Post. ntfy and Gotify also get the title, which must be ASCII, and a high priority if urgent is true.
func (n *Notifier) PostAlert(ctx context.Context, url, title, text string, urgent bool) error {
	wait, err := n.post(ctx, url, message{text: text, title: title, urgent: urgent})
	n.figures.count(wait, err)
	return asReason(err)
}

// Ping is like Post, but makes a GET request.
func (n *Notifier) Ping(ctx context.Context, url string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err == nil {
		_, err = n.do(r, url)
	}
	return asReason(err)
}

func asReason(err error) error {
	if err == nil || IsLimited(err) {
		return err
	}
	return errors.New(reasonOf(err))
}
