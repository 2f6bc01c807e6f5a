package alert

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// maxPost is in bytes. ntfy turns a text of 4096 bytes into an attachment, or refuses it.
	maxPost  = 4000
	maxText  = 900 // of a problem, and of its remedy
	maxTitle = 240
	maxName  = 200

	// However many problems come and go, there are at most postBurst posts at once, and then one in postInterval.
	postBurst    = 12
	postInterval = time.Hour
)

// item is a paragraph of a post.
type item struct {
	record *record
	event  event
}

// report posts all that is due, in as few posts as possible, and saves the state. It stops at the first failure.
func (w *Watcher) report(ctx context.Context, now time.Time, checks int) error {
	defer w.state.save()
	items := w.dueItems(ctx, now, checks)
	for len(items) > 0 && w.spent.Sub(now) <= (postBurst-1)*postInterval {
		text, n := compose(w.options.Name, items)
		err := w.posts.post(ctx, now, text)
		if w.options.Posted != nil && ctx.Err() == nil {
			w.options.Posted(err)
		}
		if err != nil {
			return err
		}
		w.spent = now.Add(max(w.spent.Sub(now), 0) + postInterval)
		for _, i := range items[:n] {
			i.record.posted(i.event, now)
		}
		items = items[n:]
	}
	return nil
}

// dueItems returns what this relay must post.
func (w *Watcher) dueItems(ctx context.Context, now time.Time, checks int) (items []item) {
	for _, r := range w.state.Records {
		switch e := r.due(now, checks); {
		case e == nothing:
		case !w.hasTurn(ctx, r, e):
			r.posted(e, now)
		default:
			r.owed = r.owed || e == began
			items = append(items, item{r, e})
		}
	}
	slices.SortStableFunc(items, func(a, b item) int { return cmp.Compare(a.event, b.event) })
	return items
}

// hasTurn reports whether this relay posts an event. It keeps the turn until its post succeeds.
func (w *Watcher) hasTurn(ctx context.Context, r *record, e event) bool {
	if !r.Shared || w.options.TakeTurn == nil {
		return true
	}
	name := fmt.Sprint(w.state.URL, " ", r.Key, " ", e, " ", r.Returns, " ", r.Ended.IsZero())
	if r.turn != name && !w.options.TakeTurn(ctx, name) {
		return false
	}
	r.turn = name
	return true
}

// compose returns a post with the first n items.
func compose(name string, items []item) (text string, n int) {
	text = shorten(name, maxName)
	for _, i := range items {
		longer := text + "\n\n" + i.text()
		if len(longer) > maxPost {
			break
		}
		text, n = longer, n+1
	}
	return text, n
}

func (i item) text() string {
	p := i.record.problem
	switch i.event {
	case began:
		return "Problem: " + p.Text + "\nWhat to do: " + p.Do
	case lasts:
		return "Reminder: " + p.Text + "\nWhat to do: " + p.Do
	case passed:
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
