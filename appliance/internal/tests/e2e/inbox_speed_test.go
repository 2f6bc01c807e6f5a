//go:build slow

package e2e

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// BenchmarkInbox measures the processor time of the command while Chromium uses its page. Of 10,000 short messages, nine
// in ten are anonymous, and one in 100 has three photos of 500 kB. The time of read --all in the same run is the yardstick.
func BenchmarkInbox(b *testing.B) {
	for _, kind := range []string{"read", "new"} {
		b.Run(kind, func(b *testing.B) {
			_, ann, ben := annAndBen(b)
			photo := didcrypt.Attachment{Filename: "photo.jpg", Content: append(phonePhoto(b, 400, 300), noiseOf(500_000)...)[:500_000]}
			fillMailFolder(b, ann, 10_000, kind == "read", func(i int) (from *penPal, files []didcrypt.Attachment) {
				if i%100 == 99 {
					files = []didcrypt.Attachment{photo, photo, photo}
				}
				if i%10 == 0 {
					from = ben
				}
				return from, files
			})
			page := openTab(b, nil, "chromium")
			pid := page.openInbox(b, ann).Process.Pid
			var before time.Duration
			report := func(step string) {
				time.Sleep(5 * time.Second) // the folder is read again until it has been quiet for two seconds
				now := processorTime(b, pid)
				b.ReportMetric((now - before).Seconds(), step+"-s")
				before = now
			}
			page.sees(b, "#summary", "10,000 messages")
			report("first-screen")
			page.chooseRow(b, "text 9999 ")
			page.finds(b, "document.images.length", "3")
			report("message")
			page.chooseRow(b, "text 9990 ")
			page.finds(b, "document.getElementById('turns-status').innerText", "")
			report("conversation")
			page.do(b, "click", "#search")
			page.do(b, "type", "123")
			page.sees(b, "#summary", "20 matches")
			report("first-search")
			page.do(b, "type", "4")
			page.sees(b, "#summary", "1 match")
			report("next-search")
			b.ReportMetric(mebibytes(statusBytes(pid, "VmHWM")), "peak-MiB")
			all := ann.command("read", "--all")
			outcomeOf(b, all)
			b.ReportMetric((all.ProcessState.UserTime() + all.ProcessState.SystemTime()).Seconds(), "read-all-s")
		})
	}
}

// BenchmarkSecondClick measures the processor time of the command for a click in a conversation that it has shown before. Each
// of its 40 messages has 300 characters, and two photos of 500 kB. The yardstick is -baseline.
func BenchmarkSecondClick(b *testing.B) {
	_, ann, ben := annAndBen(b)
	photo := savedAs(b, "photo.jpg", append(phonePhoto(b, 400, 300), noiseOf(500_000)...)[:500_000])
	for i := range 40 {
		ben.must(b, "send", "Ann", fmt.Sprintf("day %02d %send of %02[1]d", i, strings.Repeat("la, ", 71)), "--attach", photo, "--attach", photo)
		ann.must(b, "read")
	}
	clickIn := func(program string) func() time.Duration {
		cmd, page := ann.command("inbox"), openTab(b, nil, "chromium")
		cmd.Path = program
		link, _ := startInbox(b, cmd)
		page.do(b, "open", link)
		page.do(b, "resize", "1200")
		return func() time.Duration {
			before := processorTime(b, cmd.Process.Pid)
			page.chooseRow(b, "day 39")
			page.sees(b, "#turns", "end of 00")
			page.finds(b, "document.images.length", "2")
			time.Sleep(time.Second) // the marking may still run
			return processorTime(b, cmd.Process.Pid) - before
		}
	}
	compareTimes(b, clickIn(tested), clickIn(cmp.Or(*baseline, tested)))
}

// fillMailFolder saves short texts, with the senders and files that choose returns. A nil sender is anonymous.
func fillMailFolder(b testing.TB, to *penPal, count int, isRead bool, choose func(i int) (from *penPal, files []didcrypt.Attachment)) {
	party, err := to.DID.Party()
	folder := inbox.Inbox(to.path("identity.mail"))
	store, start := folder.Store(), time.Now().Add(-24*time.Hour)
	for i := 0; i < count && err == nil; i++ {
		from, files := choose(i)
		m := didcrypt.Basic("", to.DID, fmt.Sprintf("text %d is about as long as a greeting with a question", i), start)
		m.Attachments = files
		envelope, unsealed := didcrypt.Anoncrypt(m, party)
		if from != nil {
			m.From = string(from.DID)
			envelope, unsealed = didcrypt.Authcrypt(m, from.secret(b), party)
		}
		err = errors.Join(unsealed, store.Save(client.Message{Envelope: string(envelope), Received: start.Add(time.Duration(i) * time.Second)}))
	}
	if err = errors.Join(err, store.Sync()); err == nil && isRead {
		err = folder.ShowNew(b.Context(), func(inbox.Entry) error { return nil })
	}
	if err != nil {
		b.Fatal(err)
	}
}

// statusBytes returns a size in the status of a process, or 0 if the process has ended.
func statusBytes(pid int, name string) (bytes int64) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), name+":")
	fmt.Sscan(rest, &bytes)
	return bytes << 10
}
