package inboxcmd

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/receiving"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// waiting returns the name of each recipient with the start of each message.
func (o *owner) waiting() string {
	var lines []string
	for _, b := range o.state("").Waiting {
		lines = append(lines, fmt.Sprint(b.Name, ":", b.Start))
	}
	return strings.Join(lines, " ")
}

func TestWaitingMailHasALineForEachMessageAndNoBanner(t *testing.T) {
	t.Parallel()
	o := newOwner(t)
	ben, may := o.meet("ben"), o.meet("may")
	ben.status.Store(http.StatusServiceUnavailable)
	may.status.Store(http.StatusServiceUnavailable)
	o.send(draft{Contact: "ben", Text: "one"})
	o.send(draft{Contact: "may", Text: "two"})
	o.send(draft{Contact: "ben", Text: "three"})
	want(t, "lines", o.waiting(), "ben:one may:two ben:three")
	wallettest.WantSaid(t, o.state("").Waiting[1].Cause, "503 Service Unavailable")
	want(t, "notes of a turn", len(o.conversation(conversationQuery{With: may.DID(), Count: 1}).Turns[0].Own.Notes), 0)

	ben.status.Store(http.StatusAccepted)
	await(t, "the delivery", func() bool { return o.waiting() == "may:two" })
	want(t, "banners", fmt.Sprint(o.state("").Notices), "[]")
}

func TestTryNowEndsAPauseAndWhatHasLeftIsToldOnce(t *testing.T) {
	t.Parallel()
	o := newOwner(t)
	ben := o.meet("ben")
	ben.status.Store(http.StatusTooManyRequests)
	ben.asksToWait.Store(true)
	o.send(draft{Contact: "ben", Text: "ok"})
	await(t, "the pause", func() bool { return time.Until(o.state("").Waiting[0].NextTry) > 30*time.Minute })
	ben.status.Store(http.StatusAccepted)
	key := o.state("").Waiting[0].Key
	wallettest.Ask[none](t, o.page, "try", key)
	await(t, "the delivery", func() bool { return o.waiting() == "" })
	for _, told := range []int{1, 0} {
		want(t, "told", len(wallettest.Ask[state](t, o.page, "state", listQuery{IsVisible: true}).Sent), told)
	}
	wallettest.Ask[none](t, o.page, "withdraw", key)
	o.awaitNotice("cannot be cancelled: it was sent")
}

func TestALineHasTheCauseOfTheLatestAttempt(t *testing.T) {
	t.Parallel()
	o := newOwner(t)
	ben := o.meet("ben")
	ben.status.Store(http.StatusServiceUnavailable)
	o.send(draft{Contact: "ben", Text: "ok"})
	for _, status := range []int32{http.StatusBadGateway, http.StatusTooManyRequests} {
		ben.status.Store(status)
		await(t, fmt.Sprint("the cause ", status), func() bool { return strings.Contains(o.state("").Waiting[0].Cause, fmt.Sprint("(", status)) })
	}
}

func TestALaterCommandShowsWhatWaits(t *testing.T) {
	t.Parallel()
	first := newOwner(t)
	first.meet("ben").status.Store(http.StatusServiceUnavailable)
	first.send(draft{Contact: "ben", Text: "ok"})
	later := newOwner(t, func(f *receiving.FetchFlags) {
		*f = first.flags
		f.Offline = true
	})
	want(t, "lines", later.waiting(), "ben:ok")
	wallettest.WantSaid(t, later.state("").Waiting[0].Cause, "(503")
	if a, b := first.state("").Command, later.state("").Command; a.Version != b.Version || a.Run == b.Run {
		t.Errorf("the commands are %+v and %+v, want two runs of one version", a, b)
	}
}

func TestARefusalNamesItsDraftAndTheLimitButNoSetting(t *testing.T) {
	o := newOwner(t)
	o.meet("ben").status.Store(http.StatusRequestEntityTooLarge)
	const size = 3_100_000
	token := wallettest.Ask[ticket](t, o.page, "prepare", draft{Contact: "ben", Files: []draftFile{{"a", size, 0}}}).Token
	got := o.submit(token, strings.NewReader(strings.Repeat("x", size)))
	if got.State != sent.NotSent || !strings.Contains(got.Reason, "2.9 MB") || strings.Contains(got.Reason, "_") {
		t.Errorf("got %+v, want a refusal with the limit and without a setting", got)
	}
	want(t, "token", o.awaitNotice("your message to ben was not sent: "+got.Reason).Token, token)
}

func TestALineNamesNoCommand(t *testing.T) {
	t.Parallel()
	first := newOwner(t)
	first.meet("ben").status.Store(http.StatusForbidden)
	first.send(draft{Contact: "ben", Text: "ok"})
	await(t, "another attempt", func() bool { return !first.state("").Waiting[0].NextTry.IsZero() })
	if cause := first.state("").Waiting[0].Cause; !strings.Contains(cause, "(403") || strings.Contains(cause, "holdmail") {
		t.Errorf("the cause is %q, want the answer without a command", cause)
	}
}
