package receiving

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/holdmail/holdmail/appliance/status"
)

func accountOf(t *testing.T, relays ...string) account {
	owner, _ := wallettest.SavedIdentity(t, "")
	a := account{flags: FetchFlags{MaxAnswer: 1 << 20}, owner: owner, inbox: inbox.Inbox(t.TempDir()), relays: relays}
	a.Notify, a.flags.Notify = notice.Print, notice.Print
	return a
}

func adviserOf(t *testing.T, relays ...string) adviser {
	return adviser{account: accountOf(t, relays...)}
}

func collectorOf(t *testing.T, relays ...string) collector {
	a := accountOf(t, relays...)
	return collector{account: a, directory: &directory{}, gatherer: &gatherer{account: a}, warnings: &warnings{notify: a.Notify}}
}

func TestReadWarnsOfEachLossOnce(t *testing.T) {
	relay := wallettest.NewLossyRelay(t, nil)
	c := collectorOf(t, relay.URL)
	for _, step := range []struct {
		name   string
		losses *status.Losses
		want   string // the start of the only line
	}{
		{"an older relay", nil, ""},
		{"no losses", &status.Losses{}, ""},
		{"the first", &status.Losses{Expired: wallettest.LossOn(3, 2)}, "3 messages expired at " + relay.URL + " before they were fetched, the last on 2025-01-02 at 12:00"},
		{"the same", &status.Losses{Expired: wallettest.LossOn(3, 2)}, ""},
		{"the relay cannot tell", nil, ""},
		{"an older count", &status.Losses{Expired: wallettest.LossOn(2, 1)}, ""},
		{"one more", &status.Losses{Expired: wallettest.LossOn(4, 3)}, "1 message expired"},
		{"the other kind", &status.Losses{Expired: wallettest.LossOn(4, 3), Refused: wallettest.LossOn(5, 3)}, "5 deposits were refused"},
		{"forgotten, and begun again", &status.Losses{Expired: wallettest.LossOn(4, 99)}, "4 messages expired"},
		{"perhaps begun again", &status.Losses{Expired: wallettest.LossOn(6, 199)}, "at least 2 messages expired"},
		{"forgotten", &status.Losses{}, ""},
		{"begun again", &status.Losses{Expired: wallettest.LossOn(7, 299)}, "7 messages expired"},
	} {
		relay.SetLosses(step.losses)
		stdout, got := wallettest.Printed(t, func() error { return c.collect(t.Context(), func() error { return nil }) })
		right := strings.HasPrefix(got, "holdmail: warning: "+step.want) && strings.Count(got, "\n") == 1
		if step.want == "" {
			right = got == ""
		}
		if !right || stdout != "" || len(relay.Fetches()) != 1 {
			t.Errorf("%s: printed %q and %q after %d fetches, want the warning %q after one", step.name, stdout, got, len(relay.Fetches()), step.want)
		}
	}
}

func TestReadRemembersTheLossesOfEachRelay(t *testing.T) {
	losses := &status.Losses{Expired: wallettest.LossOn(3, 2)}
	c := collectorOf(t, wallettest.NewLossyRelay(t, losses).URL, wallettest.NewLossyRelay(t, losses).URL)
	for _, want := range []int{2, 0} {
		_, got := wallettest.Printed(t, func() error { return c.collect(t.Context(), func() error { return nil }) })
		if strings.Count(got, "\n") != want {
			t.Errorf("printed %q, want %d lines", got, want)
		}
	}
}

func TestFollowAsksForLossesBeforeItWaits(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	relay := wallettest.NewLossyRelay(t, &status.Losses{Refused: wallettest.LossOn(1, 2)})
	relay.Fetched = func(calls int) {
		if calls == 2 {
			stop()
		}
	}
	_, got := wallettest.Printed(t, func() error {
		return collectorOf(t, relay.URL).follow(ctx, func() bool { return true }, func() error { return nil })
	})
	if want := []wallettest.LossyCall{{Losses: true}, {Wait: 50}}; !slices.Equal(relay.Fetches(), want) || !strings.Contains(got, "1 deposit was refused") {
		t.Errorf("printed %q after the calls %v, want a warning after %v", got, relay.Fetches(), want)
	}
}

func TestALossCountsAsReportedOnceItsWarningIsWritten(t *testing.T) {
	c := collectorOf(t, wallettest.NewLossyRelay(t, &status.Losses{Expired: wallettest.LossOn(3, 2)}).URL)
	read := func() error { return c.collect(t.Context(), func() error { return nil }) }
	wallettest.WithFullStderr(t, func() { wallettest.WantError(t, read(), "") })
	if _, got := wallettest.Printed(t, read); !strings.Contains(got, "3 messages expired") {
		t.Errorf("the next read printed %q, want the warning", got)
	}
}

func TestReadWarnsOnceOfLossesAtAnOldAddress(t *testing.T) {
	relay := wallettest.NewLossyRelay(t, &status.Losses{Expired: wallettest.LossOn(3, 2)})
	_, file := wallettest.SavedIdentity(t, relay.URL)
	present := wallettest.NewIdentity(t)
	wallettest.WantError(t, wallet.ReplaceIdentity(present, file), "")
	c := collectorOf(t, relay.URL)
	c.owner, c.inbox, c.file = present, inbox.Inbox(wallet.MailOf(file)), file
	for _, want := range []int{1, 0} {
		_, got := wallettest.Printed(t, func() error { return c.collect(t.Context(), func() error { return nil }) })
		if strings.Count(got, "3 messages expired at "+relay.URL+" for an old address of yours") != want {
			t.Errorf("printed %q, want %d warnings for the old address", got, want)
		}
	}
}
