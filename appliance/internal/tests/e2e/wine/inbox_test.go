//go:build wine

package wine

import (
	"bufio"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestTheInboxFetchesShowsAnswersAndDeletes(t *testing.T) {
	ann, ben := friends(t, newRelay(t).start(t))
	ann.run("send", "ben", "Grüße")
	cmd := ben.command(t.Context(), "inbox")
	cmd.Env = append(cmd.Env, "SSH_CONNECTION=test") // it starts no browser
	out, err := cmd.StdoutPipe()
	must(t, errors.Join(err, cmd.Start()))
	t.Cleanup(func() { cmd.Wait() })
	link, err := bufio.NewReader(out).ReadString('\n')
	must(t, err)
	page := wallettest.OpenPage(t, link)
	wallettest.Ask[struct{}](t, page, "fetch", struct{}{})

	type list struct {
		Rows []struct{ ID, Name, Start string }
	}
	var got list
	for start := time.Now(); len(got.Rows) == 0 && time.Since(start) < time.Minute; time.Sleep(50 * time.Millisecond) {
		got = wallettest.Ask[list](t, page, "state", map[string]int{"count": 9})
	}
	if len(got.Rows) != 1 || got.Rows[0].Name != "ann" || got.Rows[0].Start != "Grüße" {
		t.Fatalf("the list has %+v, want ann's message", got)
	}
	id := got.Rows[0].ID
	ticket := wallettest.Ask[struct{ Token string }](t, page, "prepare", map[string]string{"replyTo": id, "text": "ok"})
	wallettest.Submit[struct{}](page, ticket.Token, nil)
	if texts := textsOf(lettersIn(t, ann.run("read", "--json"))); !slices.Equal(texts, []string{"ok"}) {
		t.Errorf("ann has read %q, want the reply", texts)
	}
	wallettest.Ask[bool](t, page, "delete", []string{id})
	if left := ben.run("read", "--all", "--json"); left != "" {
		t.Errorf("ben still has %s", left)
	}
}
