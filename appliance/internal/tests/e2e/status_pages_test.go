//go:build slow

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

var linkOfAPage = regexp.MustCompile(`(http://\S+#\S+)\s`)

// showStatus opens the status page of a relay with a new link.
func (b *tab) showStatus(t testing.TB, r *relay) {
	t.Helper()
	b.do(t, "open", linkOfAPage.FindStringSubmatch(mustRun(t, r.command("page")))[1])
	b.sees(t, "#version", "running for")
}

// checkLookIn is like checkLook, but only in Chromium. The driver cannot change the colour scheme of Firefox.
func checkLookIn(t *testing.T, browser string, b *tab, state string) {
	t.Helper()
	if browser == "chromium" {
		checkViews(t, b, state, [][]string{{"320", "light"}, {"1100", "dark"}})
	}
}

func TestTheStatusPageSaysWhichTimeItsCountsCover(t *testing.T) {
	t.Parallel()
	inEachBrowser(t, func(t *testing.T, browser string) {
		h := newHomeComputer(t, "HOLDMAIL_PAGE=127.0.0.1:"+porttest.Reserved(t))
		r, hook, b := h.relay, h.addHook(t, "door"), openTab(t, nil, browser)
		r.start(t)
		h.start(t, hook) // this causes refusals
		h.deliver(t, hook, "ring")
		h.stop(t)
		b.showStatus(t, r)
		b.sees(t, "#day", "counted since", "1deposit\n")
		b.sees(t, "#refused, #refusals", "Refused since the start, ", "over the limit")

		r.stop(t)
		r.start(t)
		b.sees(t, "#verdict", "holdmail page for a new one")
		b.showStatus(t, r)
		b.sees(t, "#refused, #refusals", "Refused since the start, ", " ago|nothing")
		if got := b.text(t, "#day"); !strings.Contains(got, "1deposit\n") || strings.Contains(got, "missing") {
			t.Errorf("after a clean stop the chart says %q, want the webhook and no gap", got)
		}

		r.kill(t)
		r.start(t)
		b.showStatus(t, r)
		b.sees(t, "#day", "may be missing: the relay did not stop cleanly")
		b.sees(t, "#week", "may be missing: the relay did not stop cleanly")
		checkLookIn(t, browser, b, "status-gap")
	})
}

func TestAFullMailboxStaysAHintOnTheStatusPageUntilItIsRead(t *testing.T) {
	t.Parallel()
	inEachBrowser(t, func(t *testing.T, browser string) {
		b := openTab(t, nil, browser)
		for _, access := range []string{"closed", "open"} {
			r := newRelay(t, "HOLDMAIL_PAGE=127.0.0.1:"+porttest.Reserved(t), "HOLDMAIL_MAX_RECIPIENT_MESSAGES=4")
			ann, calls := newWallet(t), 0
			r.Env = append(r.Env, "HOLDMAIL_PUBLIC_URL="+r.URL)
			if access == "closed" {
				owners := filepath.Join(t.TempDir(), "owners")
				if err := os.WriteFile(owners, []byte(ann.DID+"\n"), 0o600); err != nil {
					t.Fatal(err)
				}
				r.Env = append(r.Env, "HOLDMAIL_MAILBOXES="+owners)
			}
			r.start(t)
			eventually(t, time.Minute, func() (bool, string) {
				calls++
				_, err := r.deposit(envelope(500, fmt.Sprint(calls), ann))
				return err != nil, "the mailbox takes more"
			})
			b.showStatus(t, r)
			b.sees(t, "#bytes, #mailboxes", "iB|", " envelopes in 1 mailbox")
			b.sees(t, "#verdict.wrong, #hints", "envelopes that were refused: 1, the last at ", "holdmail config set HOLDMAIL_MAX_RECIPIENT_MESSAGES=8;")
			if got := b.text(t, "#verdict, #hints"); strings.Count(got, "were refused") != 1 {
				t.Errorf("the %s relay says %s, want one item about the mailbox", access, got)
			}
			outcomeOf(t, r.command("doctor", "relay", "--dismiss")) // its exit code depends on this machine
			b.showStatus(t, r)
			b.sees(t, "#verdict.wrong", "Not all is well: see the hints")
			b.sees(t, "#hints", "is full, at least for one sender", "have the owner fetch and remove the mail")
			if got := b.text(t, "#verdict, #hints"); strings.Contains(got, "lack of room") {
				t.Errorf("the %s relay still shows past refusals: %s", access, got)
			}
			checkLookIn(t, browser, b, "status-full-"+access)
			r.stop(t)
			r.start(t)
			b.showStatus(t, r)
			b.sees(t, "#hints", "full, at least for one sender", "have the owner fetch and remove the mail")

			if _, err := r.connections(t, 1)[0].drain(ann); err != nil {
				t.Fatal(err)
			}
			b.showStatus(t, r)
			if got := b.text(t, "#verdict, #hints"); strings.Contains(got, " full") || strings.Contains(got, "on the list that were refused") {
				t.Errorf("after the owner has read, the %s relay says %s", access, got)
			}
		}
	})
}

func TestThePrintedCommandMakesRoomInAFullMailbox(t *testing.T) {
	t.Parallel()
	settings := newTextFile(t, "relay.env", "ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=1mb\nARCHON_DIDCOMM_MAX_TOTAL_BYTES=1536kb\n")
	r, ann, calls := startRelay(t, "HOLDMAIL_ENV_FILE="+settings, "RUNTIME_DIRECTORY="+t.TempDir()), newWallet(t), 0
	deposit := func() error {
		calls++
		_, err := r.deposit(envelope(200_000, fmt.Sprint(calls), ann))
		return err
	}
	eventually(t, time.Minute, func() (bool, string) { return deposit() != nil, "the mailbox takes more" })
	said, _ := r.command("doctor", "relay").Output() // its exit code depends on this machine
	remedy := regexp.MustCompile(`holdmail (config set [^;]+);`).FindSubmatch(said)
	if remedy == nil {
		t.Fatalf("doctor names no command: %s", said)
	}
	mustRun(t, r.command(strings.Fields(string(remedy[1]))...))
	r.stop(t)
	r.start(t)
	if err := deposit(); err != nil {
		t.Errorf("after %s: %v", remedy[1], err)
	}
}

func TestTheHookPageSearchesPagesAndTellsHowAScriptEnded(t *testing.T) {
	t.Parallel()
	inEachBrowser(t, func(t *testing.T, browser string) {
		h, script := newHomeComputer(t), filepath.Join(t.TempDir(), "deploy")
		if err := writeProgram(script, []byte("#!/bin/sh\nseq 2000\necho whole >&2\nexit $(cat)\n")); err != nil {
			t.Fatal(err)
		}
		deploy, door := h.addHook(t, "deploy-the-site-of-the-allotment-club", "--to", script), h.addHook(t, "door")
		h.relay.start(t)
		h.start(t, deploy, door)
		h.deliver(t, deploy, "65")
		for i := range 101 {
			h.deliver(t, door, fmt.Sprintf(`{"visitor":"guest-%d."}`, i+2))
		}
		h.deliver(t, deploy, "0")
		page := process{command: func() *exec.Cmd {
			cmd := h.holdmail(tested, "hook", "page")
			cmd.Env = append(cmd.Env, "BROWSER=", "DISPLAY=", "WAYLAND_DISPLAY=")
			return cmd
		}}
		page.spawn(t)
		eventually(t, time.Minute, func() (bool, string) { return linkOfAPage.MatchString(page.log.String()), page.log.String() })
		b := openTab(t, nil, browser)
		b.do(t, "open", linkOfAPage.FindStringSubmatch(page.log.String())[1])
		b.sees(t, "#row-103", "200 accepted exit code 0")
		const first = "#rows tr:first-child td:last-child"
		for _, step := range [][2]string{{"#older", "53"}, {"#older", "3"}, {"#newer", "53"}, {"#newer", "103"}} {
			b.do(t, "click", step[0])
			eventually(t, time.Minute, func() (bool, string) { return b.text(t, first) == step[1], step[0] + " leads to " + b.text(t, first) })
		}
		checkLookIn(t, browser, b, "hooks-list")

		b.do(t, "click", "#search")
		b.do(t, "type", "GUEST-7.")
		eventually(t, time.Minute, func() (bool, string) { return b.text(t, "#rows td:last-child") == "7", b.text(t, "#rows") })
		b.sees(t, ".found", `body: {"visitor":"guest-7."}`)
		checkLookIn(t, browser, b, "hooks-found")
		b.do(t, "type", " nobody")
		b.sees(t, "#why", "No event matches")

		b.do(t, "resize", "1100") // a narrow window hides the list behind an event
		b.do(t, "evaluate", "choose({ event: 1 })")
		b.sees(t, "#facts", "Event 1 ")
		b.do(t, "evaluate", "byID('search').focus()")
		b.do(t, "press", "Escape")
		b.sees(t, "#row-103", "200 accepted")
		b.sees(t, "#results", "400 refused exit code 65", "Answer (its end was cut off)", "(its start was cut off)\n…", "Standard error\nwhole")
		b.do(t, "evaluate", "byID('replay').click()")
		b.sees(t, "#replayed", "Replayed on ")
		b.sees(t, "#earlier", "Before the replay", "400 refused exit code 65")
		checkLookIn(t, browser, b, "hooks-event")
		for _, wrong := range []string{"999", "abc", "0"} {
			b.do(t, "evaluate", "choose({ event: '' })")
			b.do(t, "evaluate", fmt.Sprintf("choose({ event: %q })", wrong))
			b.sees(t, "#event", "There is no such event")
			if got := b.text(t, "#replay, #problems"); got != "" {
				t.Errorf("for the event %s, the page also shows %q", wrong, got)
			}
		}
		page.stop(t)
		b.sees(t, "#problems", "run holdmail hook page for a new one")
	})
}
