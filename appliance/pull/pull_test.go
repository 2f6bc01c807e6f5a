package pull

import (
	"context"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

type handler func()

func (h handler) Deliver(context.Context, Delivery) (webhook.Response, error) {
	h()
	return webhook.Response{Status: 200}, nil
}

func TestHooksChangeAlthoughTheHandlerRunsDuringEachPoll(t *testing.T) {
	name := "old"
	c := &calls{pull: &Pull{Hooks: func() ([]Hook, error) { return []Hook{{Name: name}}, nil }}}
	var got []string
	poll := func() {
		hooks, err := c.hooks()
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, hooks[0].Name)
	}
	poll()
	name, c.pull.Handler = "new", handler(poll)
	for range 2 {
		if _, err := c.Deliver(t.Context(), pull.Delivery{Request: webhook.Request{Method: "POST"}}); err != nil {
			t.Fatal(err)
		}
	}
	if want := []string{"old", "old", "new"}; !slices.Equal(got, want) {
		t.Errorf("hooks = %v, want %v", got, want)
	}
}
