package didcomm_test

import (
	"context"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/source"
)

// notifications has the URL of one owner. The code "right" confirms a URL.
type notifications struct{ url string }

func (n *notifications) Set(_ context.Context, _ did.ID, url, code string, _ source.Source) (expires time.Time, err error) {
	if url != "" && code == "right" {
		n.url, expires = url, time.Date(2030, 1, 2, 0, 0, 0, 0, time.UTC)
	}
	return expires, nil
}

func (n *notifications) Remove(context.Context, did.ID) error {
	n.url = ""
	return nil
}

func TestAURLForNotificationsIsConfirmedAndRemoved(t *testing.T) {
	const endpoint, url = "https://relay.example/didcomm", "https://ntfy.example/ann"
	r, kept := newRelay(endpoint), &notifications{}
	r.api.Notifications = kept
	r = r.serve()
	for _, step := range []struct {
		members     string
		status      int
		answer, url string
	}{
		{`"url":"` + url + `"`, 202, `{"confirmed":false}`, ""},
		{`"url":"` + url + `","code":"right"`, 200, `{"confirmed":true,"expires":"2030-01-02T00:00:00Z"}`, url},
		{`"url":""`, 200, `{"confirmed":false}`, ""},
	} {
		res, body := r.call(t, "POST", "/api/v1/notify", signed(ann, "valid", "ann", `,"audience":"`+endpoint+`",`+step.members))
		check(t, res, body, step.status, step.answer)
		if kept.url != step.url {
			t.Errorf("after %s the URL is %q, want %q", step.members, kept.url, step.url)
		}
	}
}
