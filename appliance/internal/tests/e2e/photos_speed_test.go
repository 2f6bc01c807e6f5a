//go:build slow

package e2e

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

var baseline = flag.String("baseline", "", "another holdmail, with which the benchmarks for photos compare this one")

// compareTimes calls both functions in turn, and reports the means of their results and the ratio. The first calls do not count.
func compareTimes(b *testing.B, measured, yardstick func() time.Duration) {
	first := measured()
	yardstick()
	var sum, other time.Duration
	for b.Loop() {
		sum, other = sum+measured(), other+yardstick()
	}
	b.ReportMetric(first.Seconds(), "first-s")
	b.ReportMetric(sum.Seconds()/float64(b.N), "s")
	b.ReportMetric(other.Seconds()/float64(b.N), "yardstick-s")
	b.ReportMetric(float64(sum)/float64(other), "ratio")
}

// compareWithBaseline compares the processor times of a command. Without -baseline, both are those of this program.
func compareWithBaseline(b *testing.B, p *penPal, wantCode int, undo func(), args ...string) {
	timeOf := func(program string) time.Duration {
		defer undo()
		cmd := p.command(args...)
		cmd.Path = program
		if _, said, code := outcomeOf(b, cmd); code != wantCode {
			b.Fatalf("%s exits with %d: %s", program, code, said)
		}
		return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	compareTimes(b, func() time.Duration { return timeOf(tested) }, func() time.Duration { return timeOf(cmp.Or(*baseline, tested)) })
}

// Of 3,000 messages, 300 are anonymous photos, 100 are Ben's, and the rest is another person's.
func BenchmarkPhotosBesideAConversation(b *testing.B) {
	r, ann, ben := annAndBen(b)
	cy, photo := newPenPal(b).at(b, r.URL), []didcrypt.Attachment{{Filename: "photo.jpg", Content: noiseOf(500_000)}}
	fillMailFolder(b, ann, 3000, true, func(i int) (*penPal, []didcrypt.Attachment) {
		switch {
		case i%10 == 0:
			return nil, photo
		case i%30 == 1:
			return ben, nil
		}
		return cy, nil
	})
	compareWithBaseline(b, ann, 0, func() {}, "read", "ben")
}

func BenchmarkPhotosBehindWaitingMessages(b *testing.B) {
	r, ann, _ := annAndBen(b)
	r.stop(b)
	for i := range 40 {
		outcomeOf(b, ann.command("send", "ben", fmt.Sprint(i), "--retry", "0"))
	}
	if err := os.WriteFile(ann.path("photo.jpg"), noiseOf(4_000_000), 0o600); err != nil {
		b.Fatal(err)
	}
	cancelLast := func() {
		ann.must(b, "outbox", "--cancel", strings.Fields(strings.Split(ann.must(b, "outbox"), "\n")[41])[0])
	}
	compareWithBaseline(b, ann, 75, cancelLast, "send", "ben", "look", "--attach", ann.path("photo.jpg"), "--retry", "0")
}

// This is the time from the start of the inbox to its complete list of 50 messages of 9 MB. The yardstick has 50 texts.
func BenchmarkPhotosInAList(b *testing.B) {
	_, ann, ben := annAndBen(b)
	listWith := func(p *penPal, files ...didcrypt.Attachment) func() time.Duration {
		fillMailFolder(b, p, 50, true, func(int) (*penPal, []didcrypt.Attachment) { return nil, files })
		return func() time.Duration {
			link, f := p.inbox(b, "--offline")
			defer f.Process.Kill()
			page := wallettest.OpenPage(b, link)
			for rows := 0; rows < 50; {
				rows = len(wallettest.Ask[struct{ Rows []struct{} }](b, page, "state", map[string]int{"count": 50}).Rows)
			}
			return processorTime(b, f.Process.Pid)
		}
	}
	compareTimes(b, listWith(ann, didcrypt.Attachment{Filename: "photo.jpg", Content: noiseOf(9_000_000)}), listWith(ben))
}
