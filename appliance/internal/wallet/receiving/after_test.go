package receiving

import (
	"os"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestAfterPrintsAllHigherNumbers(t *testing.T) {
	r := newReader(t)
	r.wantTexts(t, "--after 0", "")
	for _, text := range "abcdefghijk" {
		r.get(nil, string(text))
	}
	r.read(t, "")
	r.get(nil, "l")
	wallettest.WantError(t, r.command(t, "--offline --after 12").print(t.Context()), "the highest is 11")
	stdout, _ := r.read(t, "--after 10 --json")
	wantCount(t, stdout, `{"number":11,"new":false`, 1)
	wantCount(t, stdout, `{"number":12,"new":true`, 1)
	r.wantTexts(t, "--after 010", "k l")
	r.wantTexts(t, "000010 09", "j i")
	r.wantTexts(t, "--after 12", "")
	r.wantTexts(t, "", "")
}

func TestAfterGivesTheNumberBeforeItPrints(t *testing.T) {
	r := newReader(t)
	r.get(nil, "first")
	wallettest.Printed(t, func() error {
		os.Stdout.Close()
		wallettest.WantError(t, r.command(t, "--offline --after 0").print(t.Context()), "closed")
		return nil
	})
	r.now = r.now.Add(-time.Hour)
	r.get(nil, "older")
	r.wantTexts(t, "--after 0", "first older")
}

func TestAfterFollowsWhatAnotherReadShows(t *testing.T) {
	r := newReader(t)
	flags := r.command(t, "--after 0 --follow")
	folder, _ := flags.Inbox()
	c := flags.newCollector(t.Context(), r.Identity, folder)
	defer c.senders.close()
	f := follower{display: flags.newDisplay(t.Context(), c, plainScreen{}, nil)}
	defer f.rotations.close()
	must(t, f.showEarlier(t.Context()))
	for range 2 {
		r.get(nil, "taken")
		r.wantTexts(t, "", "taken")
		r.get(nil, "left")
		if stdout, _ := wallettest.Printed(t, func() error { return f.show(t.Context()) }); textsIn(stdout) != "taken left" {
			t.Errorf("a pass prints %q, want both messages in their order", textsIn(stdout))
		}
	}
}

func TestWhatAfterHasNotPrintedStaysNew(t *testing.T) {
	r := newReader(t)
	r.get(nil, "a")
	r.get(nil, "b")
	wallettest.Printed(t, func() error {
		os.Stdout.Close()
		wallettest.WantError(t, r.command(t, "--offline --after 0").print(t.Context()), "closed")
		return nil
	})
	r.wantTexts(t, "--after 1", "b")
	r.wantTexts(t, "", "a")
	r.wantTexts(t, "", "")
}
