package pagecmd

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

func TestThePageHasTheFindingsOfDoctorWithoutSecrets(t *testing.T) {
	c := newComputer(t)
	c.save(sent{hook: idOf("gone"), id: idOf("gone"), target: journal.Target{State: journal.SetAside, Tries: 1, Status: 500, Answer: "swordfish", Stderr: "swordfish"}})
	c.save(sent{
		hook: "shop", headers: [][2]string{{"X-Token", "swordfish"}},
		target: journal.Target{State: journal.SetAside, Tries: 1, Status: 302, Error: "the program redirects to /login/swordfish"},
	})
	v := c.visit()
	await(t, "the checks", func() bool { return !v.state("hook=site").Checked.IsZero() })
	if got := fmt.Sprint(v.state("hook=site").Findings); !strings.Contains(got, "set aside: 1") || strings.Contains(got, "swordfish") || strings.Contains(got, idOf("gone")) {
		t.Errorf("the findings are %s; want the failed delivery, without the program's words and the hook's id", got)
	}
}

func TestAHintOnThePageHasNoCredentialOfItsEvent(t *testing.T) {
	c := newComputer(t)
	c.save(sent{
		hook: "shop", below: "/login/swordfish", headers: [][2]string{{"X-Token", "swordfish"}},
		target: journal.Target{State: journal.Refused, Error: "the path is not allowed"},
	})
	v := c.visit()
	await(t, "the checks", func() bool { return !v.state("hook=site").Checked.IsZero() })
	if got := fmt.Sprint(v.state("hook=site").Findings); !strings.Contains(got, "if senders may call /login/") || strings.Contains(got, "swordfish") {
		t.Errorf("the findings are %s; want the refused path, without the token", got)
	}
}

func TestTheChecksRunOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runs := 0
		c := checks{run: func(context.Context) []doctor.Finding { runs++; return nil }}
		for range 150 {
			c.cards(t.Context(), "", maskFor(nil))
			c.wait()
			time.Sleep(time.Second)
		}
		if runs != 3 {
			t.Errorf("%d runs in 150 seconds, want 3", runs)
		}
	})
}
