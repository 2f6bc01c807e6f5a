//go:build slow

package e2e

import (
	"fmt"
	"net/url"
	"testing"
)

// The pages move their buttons when a hint, a picture or a new row appears.
func TestTheDriverClicksOnlyItsTargetAndOnce(t *testing.T) {
	t.Parallel()
	const page = `<button id=above hidden>above</button><button id=target>target</button>
		<style>button:not([hidden]) { display: block; width: 200px; height: 100px }</style>
		<script>var clicks = []; onclick = (event) => clicks.push(event.target.id)</script>`
	const move, replace = "above.hidden = false", "target.replaceWith(target.cloneNode(true))"
	inEachBrowser(t, func(t *testing.T, browser string) {
		b := openTab(t, nil, browser)
		for _, c := range []struct{ event, change string }{
			{"mousemove", move}, {"mousedown", move}, {"click", move}, {"mousemove", replace}, {"mousedown", replace}, {"click", replace},
		} {
			b.do(t, "open", "data:text/html,"+url.PathEscape(page))
			b.do(t, "evaluate", fmt.Sprintf("target.addEventListener(%q, () => %s, { once: true })", c.event, c.change))
			b.do(t, "click", "#target")
			if got := b.do(t, "evaluate", "clicks"); got != "target" {
				t.Errorf("with %s at %s, the page got the clicks %q, want one on the target", c.change, c.event, got)
			}
		}
	})
}
