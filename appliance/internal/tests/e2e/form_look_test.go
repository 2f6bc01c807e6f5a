//go:build slow

package e2e

import (
	"flag"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var formScreenshots = flag.String("screenshots", "", "write pictures of the form and the inbox into this `folder`")

// checkLook checks the page with axe, on a small phone and on a desktop, in light and dark.
func checkLook(t *testing.T, b *tab, state string) {
	t.Helper()
	checkViews(t, b, state, [][]string{{"720", "light"}, {"320", "light"}, {"390", "dark"}})
}

// checkViews is like checkLook for a list of widths and colour schemes.
func checkViews(t *testing.T, b *tab, state string, views [][]string) {
	t.Helper()
	for _, view := range views {
		name := state + "-" + strings.Join(view, "-")
		b.do(t, "resize", view...)
		if broken := b.do(t, "audit"); broken != "" {
			t.Errorf("%s breaks rules of accessibility: %s", name, broken)
		}
		if width := b.do(t, "evaluate", "document.documentElement.scrollWidth"); width != view[0] {
			t.Errorf("%s is %s pixels wide", name, width)
		}
		if *formScreenshots != "" {
			b.do(t, "screenshot", filepath.Join(*formScreenshots, name+".png"))
		}
	}
}

// tabTo presses Tab until the element with an id has the focus.
func (b *tab) tabTo(t testing.TB, id string) {
	t.Helper()
	for range 20 {
		if b.do(t, "evaluate", "document.activeElement.id") == id {
			return
		}
		b.do(t, "press", "Tab")
	}
	t.Fatalf("the keyboard does not reach %s", id)
}

func TestTheFormIsAccessibleInEachState(t *testing.T) {
	t.Parallel()
	s, b := newFormSite(t), openTab(t, nil, "chromium")
	b.do(t, "open", s.link[:len(s.link)-30])
	checkLook(t, b, "damaged")
	b.do(t, "open", s.url+"/to/nobody")
	checkLook(t, b, "unknown")

	b.do(t, "open", s.link)
	b.sees(t, "form", "Your message")
	b.tabTo(t, "text")
	b.do(t, "type", "Hi Ann,\n\nhere is the signed lease. The code for the key box is 4817.")
	b.tabTo(t, "files")
	b.do(t, "choose", savedAs(t, "lease.pdf", noiseOf(412_000)))
	b.tabTo(t, "name")
	b.do(t, "type", "Cleo")
	checkLook(t, b, "draft")

	b.do(t, "choose", savedAs(t, "PXL_20261230_093000123.PORTRAIT.ORIGINAL.jpg", phonePhoto(t, 1600, 1200)))
	b.sees(t, "form", "Make photos smaller")
	checkLook(t, b, "offer")
	b.tabTo(t, "shrink")
	b.do(t, "press", "Enter")
	b.sees(t, "[role=status]", "smaller now")
	s.nextGets(http.StatusTooManyRequests, `{"error":"mailbox full"}`)
	b.tabTo(t, "send")
	b.do(t, "press", "Enter")
	b.sees(t, "[role=status]", "no room")
	checkLook(t, b, "refused")

	b.do(t, "throttle", "10000")
	b.tabTo(t, "send")
	b.do(t, "press", "Enter")
	eventually(t, time.Minute, func() (bool, string) {
		got := b.text(t, "#percent")
		return got != "" && got != "0%" && got != "100%", "the progress is " + got
	})
	checkLook(t, b, "sending")
	b.do(t, "throttle", "-1")
	b.sees(t, "[role=status]", "Sent")
	checkLook(t, b, "sent")

	photo, _ := locatedPhoto(t)
	b.write(t, s.link, "The garden", savedAs(t, "roses.jpg", photo), savedAs(t, "gate.jpg", photo), savedAs(t, "pond.avi", noiseOf(9000)))
	b.sees(t, "form", "cannot be cleaned")
	b.click(t, "li:nth-child(2) .position button")
	checkViews(t, b, "positions", [][]string{{"1100", "light"}, {"360", "light"}, {"320", "dark"}})

	b.write(t, s.link, "The video", savedAs(t, "garden.mp4", noiseOf(3_200_000)))
	s.after(3, refuseWith(http.StatusTooManyRequests, `{"error":"mailbox full"}`))
	b.click(t, "#send", "no room")
	checkLook(t, b, "continue")
}
