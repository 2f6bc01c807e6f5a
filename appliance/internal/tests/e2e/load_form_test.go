//go:build slow && load

package e2e

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
)

// ofForm is the group of rows that measure the form in Chromium.
const ofForm = "form"

func formCosts() (rows []comparison) {
	for _, megabytes := range []int{3, 30} {
		name := fmt.Sprintf("upload of %d MB at 50 Mbit a second, ms", megabytes)
		rows = append(rows, comparison{name, map[string]measurement{ofForm: formUpload(megabytes * 1_000_000)}})
	}
	return rows
}

// timeSending makes a page note the milliseconds from the click on Send until its work has ended.
const timeSending = `document.querySelector('#form').addEventListener('submit', ({ timeStamp }) => {
	window.sendingTime = new Promise((resolve) => {
		const draft = document.querySelector('#draft');
		new MutationObserver(() => draft.disabled || resolve(performance.now() - timeStamp)).observe(draft, { attributes: true });
	});
})`

// formUpload measures the form of a relay whose owner reads with the same program. A round trip takes 40 ms.
func formUpload(size int) measurement {
	return func(t *testing.T, sides [2]side) [2]figure {
		b, video := openTab(t, []string{"env", "MEASURING=1"}, "chromium"), noiseOf(size)
		path := savedAs(t, "video", video)
		return eachSide(func(t *testing.T, s side) figure {
			r, line, ann := s.start(t, roomOfTheGuide()...), newShapedLine(t, 50e6, 50e6, 40*time.Millisecond), newPenPal(t)
			line.leadTo(t, r)
			printed, _ := s.run(t, ann.command("identity", "new", "--relay", line.URL))
			ann.DID = did.ID(strings.TrimSpace(printed))
			s.run(t, ann.command("read")) // the relay learns which form of parts the reader takes

			b.write(t, ann.DID.Invitation(line.URL+"/didcomm"), "the holiday", path)
			b.do(t, "evaluate", "Promise.resolve(copies.get(attachments[0].file)).then(() => 0)")
			b.do(t, "evaluate", timeSending)
			before := line.up.bytes.Load()
			b.do(t, "click", "#send")
			took, err := strconv.ParseFloat(b.do(t, "evaluate", "sendingTime"), 64)
			if err != nil {
				t.Fatal(err)
			}
			t.Logf("%s: %.0f ms, and %.2f bytes for each byte", s.program, took, float64(line.up.bytes.Load()-before)/float64(size))
			b.sees(t, "#status", "Sent")
			ann.readsFiles(t, "the holiday", video)
			return figure{value: took}
		})(t, sides)
	}
}
