package alert

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
)

const (
	// maxPost is in bytes, without the line with the time. ntfy turns a text of 4096 bytes into an attachment, or refuses it.
	maxPost  = 3950
	maxText  = 900 // of a problem, and of its remedy
	maxTitle = 240
	maxName  = 200

	// However many problems come and go, there are at most postBurst posts at once, and then one in postInterval.
	postBurst    = 12
	postInterval = time.Hour
)

// post is one call of the URL.
type post struct {
	title, text string
	urgent      bool
}

// item is a paragraph of a post.
type item struct {
	record *record
	news   news
}

// report posts all that is due, in as few posts as possible, and saves the state. It stops at the first failure.
func (w *Watcher) report(ctx context.Context, now time.Time, checks int) error {
	defer w.state.save()
	items := w.dueItems(ctx, now, checks)
	for len(items) > 0 && w.spent.Sub(now) <= (postBurst-1)*postInterval {
		p, n := compose(w.options.Name, items, now)
		err := w.posts.post(ctx, now, p)
		if w.options.Posted != nil && ctx.Err() == nil {
			w.options.Posted(err)
		}
		if err != nil {
			return err
		}
		w.spent = now.Add(max(w.spent.Sub(now), 0) + postInterval)
		for _, i := range items[:n] {
			w.state.posted(i.record, i.news, now)
		}
		items = items[n:]
	}
	return nil
}

// dueItems returns what this relay must post.
func (w *Watcher) dueItems(ctx context.Context, now time.Time, checks int) (items []item) {
	for _, r := range w.state.Records {
		if n := r.due(now, checks); n != nothing && !w.state.isReplaced(r) {
			items = append(items, item{r, n})
		}
	}
	items = slices.DeleteFunc(items, func(i item) bool {
		if !w.hasTurn(ctx, i, now) {
			w.state.posted(i.record, i.news, now)
			return true
		}
		i.record.owed = i.record.Told.IsZero()
		return false
	})
	slices.SortStableFunc(items, func(a, b item) int { return cmp.Compare(a.news, b.news) })
	return items
}

// hasTurn reports whether this relay posts an item. It keeps the turn until its post succeeds.
func (w *Watcher) hasTurn(ctx context.Context, i item, now time.Time) bool {
	r := i.record
	if w.options.TakeTurn == nil || !r.Kind.Row().Source.InStore() {
		return true
	}
	name := fmt.Sprint(w.state.URL, " ", r.Key, " ", i.news, " ", within(now, r.Ended, pause))
	if r.turn != name && !w.options.TakeTurn(ctx, name) {
		return false
	}
	r.turn = name
	return true
}

// compose returns a post with the first n items, which a check has found at the time now.
func compose(name string, items []item, now time.Time) (p post, n int) {
	p.text = shorten(name, maxName)
	for _, i := range items {
		longer := p.text + "\n\n" + i.text()
		if len(longer) > maxPost {
			break
		}
		p.text = longer
		isLoss := i.record.Kind.Row().Alert == problemkind.Loss || i.record.Kind == problemkind.MailboxFull // it has refused mail
		if i.news == began && isLoss {
			p.urgent = true
		}
		n++
	}
	p.text += "\nChecked: " + now.Local().Format("2006-01-02 15:04 MST")
	switch {
	case p.urgent:
		p.title = "holdmail: messages have not arrived"
	case items[0].news < ended:
		p.title = "holdmail: problem"
	default:
		p.title = "holdmail: resolved"
	}
	return p, n
}

func (i item) text() string {
	p := i.record.problem
	switch {
	case i.news == began:
		return "Problem: " + p.Text + "\nWhat to do: " + p.Remedy
	case i.news == lasts:
		return "Reminder: " + p.Text + "\nWhat to do: " + p.Remedy
	case i.news == passed:
		return "Resolved before an alert could be sent: " + p.Text
	}
	return "Resolved: " + shorten(i.record.Title, maxTitle)
}

// shorten returns valid UTF-8 of at most size bytes.
func shorten(text string, size int) string {
	if len(text) > size {
		text = text[:size-3] + "..."
	}
	return strings.ToValidUTF8(text, "")
}
