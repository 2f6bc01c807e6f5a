package receiving

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// twin returns a second computer with the reader's identity.
func (r *reader) twin() *reader {
	other, folder := *r, r.t.TempDir()
	other.file, other.contacts = filepath.Join(folder, "identity.json"), filepath.Join(folder, "contacts")
	content, err := os.ReadFile(r.file)
	must(r.t, err)
	must(r.t, os.WriteFile(other.file, content, 0o600))
	return &other
}

// ageLeft makes the parts that are left at a relay older.
func (r *reader) ageLeft(relay *flakyRelay, d time.Duration) {
	in, mailbox := inbox.Inbox(r.mail()), string(r.DID())+" "+relay.url
	left := in.Mailboxes().Left(mailbox)
	for i, p := range left.Parts {
		left.Parts[i].Fetched = p.Fetched.Add(-d)
	}
	must(r.t, in.Mailboxes().KeepLeft(mailbox, left))
}

func (r *reader) account(t *testing.T) account {
	return newAccount(r.command(t, "").FetchFlags, r.Identity, inbox.Inbox(r.mail()))
}

func (r *reader) text(text string) string { return string(r.seal(nil, text)) }

func (r *reader) wantFetched(t *testing.T, arguments, want string) {
	t.Helper()
	stdout, _ := r.fetch(t, arguments+" --json")
	if got := filesIn(t, stdout); got != want {
		t.Errorf("read %s gives %.200q, want %.200q", arguments, got, want)
	}
}

// want checks how many envelopes the relay has sent since the last call, and how many it has.
func (r *flakyRelay) want(t *testing.T, served, stored int) {
	t.Helper()
	r.change(func() {
		if len(r.served) != served || len(r.mail) != stored {
			t.Errorf("the relay has sent %d envelopes and has %d, want %d and %d", len(r.served), len(r.mail), served, stored)
		}
		r.served = nil
	})
}

// readerAtRelay returns a reader with a relay, at which so many small parts fill half a share.
func readerAtRelay(t *testing.T, half int) (*reader, *flakyRelay) {
	r, relay := newReader(t), newFlakyRelay(t)
	relay.change(func() { relay.room = 2 * half * minPartBytes })
	r.useRelays(relay.url)
	return r, relay
}

// atEachRelay runs a test at a relay that can skip, and at one that cannot.
func atEachRelay(t *testing.T, half int, test func(*testing.T, *reader, *flakyRelay)) {
	for name, isOld := range map[string]bool{"today's relay": false, "an older relay": true} {
		t.Run(name, func(t *testing.T) {
			r, relay := readerAtRelay(t, half)
			relay.change(func() { relay.isOld = isOld })
			test(t, r, relay)
		})
	}
}

func TestTheComputerThatGetsTheLetterGetsAllParts(t *testing.T) {
	desktop, relay := readerAtRelay(t, 4)
	laptop := desktop.twin()
	parts, file := desktop.upload()
	relay.deposit(desktop.text("before"), parts[0], desktop.text("between"), parts[1])
	desktop.wantFetched(t, "", "#1 #2")
	relay.deposit(desktop.text("after"))
	desktop.wantFetched(t, "", "#3")
	desktop.wantFetched(t, "", "")
	relay.want(t, 5, 2)
	relay.deposit(parts[2], desktop.letterWith(file))
	laptop.wantFetched(t, "", "#1 "+scan)
	relay.want(t, 4, 0)

	next, _ := desktop.upload() // the parts that the laptop has taken fill no share
	relay.deposit(next...)
	desktop.wantFetched(t, "", "")
	relay.want(t, 3, 3)
}

func TestPartsLeaveTheRelayIfTheyAreInTheWayOrADayOld(t *testing.T) {
	for name, change := range map[string]func(*reader, *flakyRelay){
		"half a share": func(r *reader, relay *flakyRelay) { others, _ := r.upload(); relay.deposit(others[0]) },
		"a refusal":    func(_ *reader, relay *flakyRelay) { relay.change(func() { relay.refused = time.Now() }) },
		"a day":        func(r *reader, relay *flakyRelay) { r.ageLeft(relay, 25*time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			r, relay := readerAtRelay(t, 4)
			parts, file := r.upload()
			relay.change(func() { relay.refused = time.Unix(1e9, 0) }) // before the parts
			relay.deposit(parts...)
			r.wantFetched(t, "", "")
			relay.want(t, 3, 3)
			change(r, relay)
			added := len(relay.state().mail) - 3
			r.wantFetched(t, "", "")
			relay.want(t, added, 0)
			relay.deposit(r.letterWith(file))
			r.wantFetched(t, "", "#1 "+scan)
			r.wantNames(t, "left/*", 0)
		})
	}
}

func TestLeftPartsCountAsRead(t *testing.T) {
	r, relay := newReader(t), newFlakyRelay(t)
	relay.change(func() { relay.room = 1 << 20 })
	parts, _ := r.upload()
	relay.deposit(parts...)
	r.wantFetched(t, "--relay "+relay.url, "")
	if got := relay.state(); got.readUpTo != got.mail[2].ID {
		t.Errorf("the mail is read up to %q, want %q", got.readUpTo, got.mail[2].ID)
	}
}

func TestPartsThatAWaitingFetchLeavesCountAsReadOnceNoMoreCome(t *testing.T) {
	r, relay := readerAtRelay(t, 100)
	parts, _ := r.upload()
	relay.deposit(parts[0])
	c := newCollector(t.Context(), r.account(t))
	defer c.senders.close()
	caller, err := c.connect(t.Context(), relay.url)
	must(t, err)
	for _, want := range []string{"", relay.state().mail[0].ID} {
		must(t, c.fetch(t.Context(), caller, c.inbox.Store(), time.Second))
		if got := relay.state().readUpTo; got != want {
			t.Errorf("the mail is read up to %q, want %q", got, want)
		}
	}
}

func TestPartsThatAnotherComputerHasTakenGoInSilence(t *testing.T) {
	desktop, relay := readerAtRelay(t, 100)
	laptop := desktop.twin()
	parts, file := desktop.upload()
	relay.deposit(parts...)
	desktop.wantFetched(t, "", "")
	relay.deposit(desktop.letterWith(file))
	laptop.wantFetched(t, "", "#1 "+scan)
	desktop.wantFetched(t, "", "")
	desktop.wantNames(t, "parts/*", 3) // the relay may have lost them instead
	desktop.wantNames(t, "parts-reported", 0)
	desktop.age()
	_, said := desktop.fetch(t, "")
	wantCount(t, said, "parts", 0)
	desktop.wantNames(t, "parts/*", 0)
}

func TestLeftPartsAreNoMailThatWaitsForAnOldAddress(t *testing.T) {
	atEachRelay(t, 100, func(t *testing.T, r *reader, relay *flakyRelay) {
		parts, _ := r.upload()
		relay.deposit(parts...)
		r.wantFetched(t, "", "")
		for _, want := range []bool{false, true} {
			found, err := adviser{account: accountOf(t)}.hasMail(t.Context(), relay.url, wallet.OldIdentity{Identity: r.Identity, File: r.file})
			if found != want || err != nil {
				t.Errorf("mail waits: %t, %v; want %t", found, err, want)
			}
			relay.deposit(r.text("hello"))
		}
	})
}

func TestARelayThatCannotSkipKeepsNoPartEvenAfterACut(t *testing.T) {
	r, relay := readerAtRelay(t, 100)
	relay.change(func() { relay.isOld, relay.fault = true, fault{Cuts: true, CutAfter: 2} })
	parts, _ := r.upload()
	relay.deposit(parts...)
	wallettest.Printed(t, func() error { r.command(t, "").print(t.Context()); return nil })
	relay.want(t, 2, 1)
	relay.change(func() { relay.fault = fault{} })
	r.wantFetched(t, "", "")
	relay.want(t, 1, 0)
}

func TestALetterFromOneRelayEmptiesAnother(t *testing.T) {
	atEachRelay(t, 100, func(t *testing.T, r *reader, relay *flakyRelay) {
		other := newFlakyRelay(t)
		r.useRelays(relay.url, " "+other.url)
		parts, file := r.upload()
		relay.deposit(parts...)
		r.wantFetched(t, "", "")
		other.deposit(r.letterWith(file))
		r.wantFetched(t, "", "#1 "+scan)
		relay.want(t, 3, 0)
	})
}

func TestMailUnderTheIDOfALeftPartIsNotMissed(t *testing.T) {
	atEachRelay(t, 100, func(t *testing.T, r *reader, relay *flakyRelay) {
		parts, file := r.upload()
		relay.deposit(parts...)
		r.wantFetched(t, "", "")
		relay.change(func() { relay.mail, relay.lastID = nil, 0 }) // a snapshot of its disk is put back
		relay.deposit(r.text("one"), r.text("two"), r.text("three"), r.letterWith(file))
		r.wantFetched(t, "", "#1 #2 #3 #4 "+scan)
		relay.want(t, 7, 0)
	})
}

func TestARelayWithANewStoreIsReadFromItsStart(t *testing.T) {
	atEachRelay(t, 100, func(t *testing.T, r *reader, relay *flakyRelay) {
		parts, _ := r.upload()
		relay.deposit(parts...)
		r.wantFetched(t, "", "")
		relay.change(func() { relay.mail, relay.lastID = nil, 0 })
		relay.deposit(r.text("one"))
		r.wantFetched(t, "", "#1")
		r.wantNames(t, "left/*", 0)
	})
}

func TestAPartThatComesAgainGetsANewWeek(t *testing.T) {
	atEachRelay(t, 1, func(t *testing.T, r *reader, relay *flakyRelay) {
		parts, _ := r.upload()
		r.save(parts...)
		r.age()
		relay.deposit(parts[0])
		r.wantFetched(t, "", "")
		r.wantNames(t, "parts/*-*", 1)
	})
}

func TestAPartThatAnotherCommandHasTakenIsNotDropped(t *testing.T) {
	r := newReader(t)
	parts, _ := r.upload()
	r.save(parts...)
	in := inbox.Inbox(r.mail())
	_, err := in.Loose().Take([]inbox.LeftPart{{ID: r.idOf(parts[1])}})
	must(t, err)
	loose, err := in.Loose().List()
	must(t, err)
	_, err = in.Loose().Drop(loose)
	must(t, err)
	r.wantNames(t, "parts/*-*-*", 1)
	r.wantNames(t, "parts/"+r.idOf(parts[1]), 1)
}

// screenFunc is a Screen that only shows received letters.
type screenFunc func(opening.Message)

func (f screenFunc) Show(l opening.Message) error { f(l); return nil }
func (screenFunc) ShowOwn(opening.Copy) error     { return nil }
func (screenFunc) Finish()                        {}

func TestFollowDownloadsEachPartOnceAndEmptiesTheRelay(t *testing.T) {
	atEachRelay(t, 100, func(t *testing.T, r *reader, relay *flakyRelay) {
		parts, file := r.upload()
		relay.deposit(parts[0])
		r.wantFetched(t, "", "")
		relay.deposit(parts[1], r.text("first"))
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		var shown []string
		wallettest.Printed(t, func() error {
			return r.command(t, "--follow").Show(ctx, screenFunc(func(l opening.Message) {
				shown = append(shown, *l.Text)
				switch *l.Text {
				case "first":
					relay.deposit(parts[2], r.letterWith(file))
				case "look":
					for len(relay.state().mail) > 0 && ctx.Err() == nil {
						time.Sleep(time.Millisecond)
					}
					stop()
				}
			}))
		})
		wallettest.WantSaid(t, strings.Join(shown, " "), "first look")
		relay.want(t, 5, 0)
	})
}
