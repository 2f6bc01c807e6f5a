//go:build long

package e2e

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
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

// memoryBelow returns the anonymous and shared memory of all processes below one. A page that several share counts once.
func memoryBelow(pid int) (bytes int64) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, list := range lists {
		children, _ := os.ReadFile(list) // a process may end meanwhile
		for word := range strings.FieldsSeq(string(children)) {
			child, _ := strconv.Atoi(word)
			bytes += memoryBelow(child)
			sums, _ := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", child))
			for _, name := range []string{"Pss_Anon:", "Pss_Shmem:"} {
				var kibibytes int64
				_, rest, _ := strings.Cut(string(sums), name)
				fmt.Sscan(rest, &kibibytes)
				bytes += kibibytes << 10
			}
		}
	}
	return bytes
}

// The sender has a public address, so the relay's rate limit applies.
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
			var sent, pauses atomic.Int64
			var growth int64
			for b.Loop() {
				r := startRelay(b, append(roomOfTheGuide(), "HOLDMAIL_RATE_LIMIT=on", "HOLDMAIL_TRUSTED_PROXIES=127.0.0.1")...)
				proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
					sent.Add(max(req.ContentLength, 0))
					req.Header.Set("X-Forwarded-For", publicClient)
					proxytest.To(r.URL).ServeHTTP(w, req)
					if w.Header().Get("Retry-After") != "" {
						pauses.Add(1)
					}
				}))
				b.Cleanup(proxy.Close)
				page := openMeasuredTab(b)
				page.write(b, newPenPal(b).at(b, proxy.URL).link(b), "large")
				before := memoryBelow(page.driver)
				page.do(b, "choose", paths...)
				page.do(b, "click", "#send")
				countDown(b, 3*time.Minute, func() (int, string) {
					growth = max(growth, memoryBelow(page.driver)-before)
					status := page.text(b, "#status")
					if strings.HasPrefix(status, "Sent") {
						return 0, ""
					}
					percent, _ := strconv.Atoi(strings.TrimSuffix(page.text(b, "#percent"), "%"))
					return 101 - percent, status
				})
			}
			b.ReportMetric(mebibytes(growth), "growth-MiB")
			b.ReportMetric(float64(pauses.Load())/float64(b.N), "pauses")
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
