//go:build long

package e2e

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/tests/proxytest"
)

// openMeasuredTab starts a Chromium whose debugger keeps no copies of what a page posts.
func openMeasuredTab(t testing.TB) *tab {
	return openTab(t, []string{"env", "MEASURING=1"}, "chromium")
}

// renderer returns the id of the process in which Chromium runs the page.
func (b *tab) renderer(t testing.TB) int {
	t.Helper()
	pid, err := strconv.Atoi(b.do(t, "renderer"))
	if err != nil {
		t.Fatal(err)
	}
	return pid
}

// The sender has a public address, so the relay's rate limit makes it pause.
func BenchmarkFormWith140MB(b *testing.B) {
	for name, files := range map[string]struct {
		count  int
		ending string
	}{"video": {1, "mp4"}, "album": {35, "jpg"}} {
		b.Run(name, func(b *testing.B) {
			const size = 140_000_000
			var paths []string
			for i := range files.count {
				paths = append(paths, savedAs(b, fmt.Sprintf("%d.%s", i, files.ending), noiseOf(size/files.count)))
			}
			var sent atomic.Int64
			var peak, anonymous int64
			for b.Loop() {
				r := startRelay(b, append(roomOfTheGuide(), "HOLDMAIL_RATE_LIMIT=on", "HOLDMAIL_TRUSTED_PROXIES=127.0.0.1")...)
				proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
					sent.Add(max(req.ContentLength, 0))
					req.Header.Set("X-Forwarded-For", publicClient)
					proxytest.To(r.URL).ServeHTTP(w, req)
				}))
				b.Cleanup(proxy.Close)
				page := openMeasuredTab(b)
				page.write(b, newPenPal(b).at(b, proxy.URL).link(b), "large", paths...)
				pid := page.renderer(b)
				page.do(b, "click", "#send")
				countDown(b, 3*time.Minute, func() (int, string) {
					peak, anonymous = max(peak, statusBytes(pid, "VmHWM")), max(anonymous, statusBytes(pid, "RssAnon"))
					status := page.text(b, "#status")
					if strings.HasPrefix(status, "Sent") {
						return 0, ""
					}
					percent, _ := strconv.Atoi(strings.TrimSuffix(page.text(b, "#percent"), "%"))
					return 101 - percent, status
				})
			}
			b.ReportMetric(mebibytes(peak), "peak-RSS-MiB")
			b.ReportMetric(mebibytes(anonymous), "anonymous-MiB")
			b.ReportMetric(float64(sent.Load())/size/float64(b.N), "sent/byte")
		})
	}
}

// This is the processor time of the pages from the click until "Sent". The yardstick is the form of -baseline.
func BenchmarkFormWithOneEnvelope(b *testing.B) {
	page, file := openMeasuredTab(b), savedAs(b, "scan.pdf", noiseOf(11_000_000))
	timeWith := func(program string) func() time.Duration {
		r := newRelay(b, append(roomOfTheGuide(), "ARCHON_DIDCOMM_UPLOAD_LIMIT=20mb")...)
		r.Run = []string{program}
		r.start(b)
		link := newPenPal(b).at(b, r.URL).link(b)
		return func() time.Duration {
			page.write(b, link, "large", file)
			page.do(b, "evaluate", "Promise.all(attachments.map(({ file }) => copies.get(file))).then(() => 0)")
			pid := page.renderer(b)
			before := processorTime(b, pid)
			page.click(b, "#send", "Sent")
			return processorTime(b, pid) - before
		}
	}
	compareTimes(b, timeWith(binary), timeWith(cmp.Or(*baseline, binary)))
}
