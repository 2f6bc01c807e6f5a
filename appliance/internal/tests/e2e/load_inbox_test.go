//go:build slow && load

package e2e

import (
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// ofKeptMail is the group of rows that measure commands on a full mail folder.
const ofKeptMail = "kept"

// keptMailCosts returns the rows of the inbox and of read --all.
func keptMailCosts() (rows []comparison) {
	add := func(name string, m measurement) {
		rows = append(rows, comparison{name, map[string]measurement{ofKeptMail: m}})
	}
	add("first search in 10,000 messages after a restart, ms of processor time", withKeptMail(10_000, firstSearch))
	for _, thousands := range []int{1, 10} {
		add(fmt.Sprintf("first list of %d,000 messages, ms of processor time", thousands), withKeptMail(thousands*1000, firstList))
		add(fmt.Sprintf("read --all of %d,000 messages, ms of processor time", thousands), withKeptMail(thousands*1000, readAll))
	}
	for _, megabytes := range []int{14, 140} {
		add(fmt.Sprintf("download of %d MB from the inbox, ms", megabytes), inboxDownload(megabytes*1_000_000))
	}
	return rows
}

// withKeptMail measures both programs on one folder with n short messages that are read. Every second one is from a contact.
func withKeptMail(n int, measure func(t *testing.T, s side, ann *penPal, n int) time.Duration) measurement {
	return func(t *testing.T, sides [2]side) [2]figure {
		r := sides[0].start(t)
		ann, ben := sides[0].newPenPal(t, r), sides[0].newPenPal(t, r)
		sides[0].run(t, ann.command("contact", "add", "Ben", string(ben.DID)))
		fillMailFolder(t, ann, n, true, func(i int) (*penPal, []didcrypt.Attachment) { return []*penPal{ben, nil}[i%2], nil })
		return eachSide(func(t *testing.T, s side) figure {
			defer os.RemoveAll(ann.path("identity.mail/senders")) // a program must not find the index of the other
			return figure{value: measure(t, s, ann, n).Seconds() * 1000}
		})(t, sides)
	}
}

// inboxPage is a running inbox, without a browser.
type inboxPage struct {
	wallettest.Page
	command follower
}

func (s side) startInbox(t *testing.T, p *penPal, flags ...string) inboxPage {
	cmd := p.command(append([]string{"inbox"}, flags...)...)
	cmd.Path, cmd.Args[0] = s.program, s.program
	link, command := startInbox(t, cmd)
	return inboxPage{wallettest.OpenPage(t, link), command}
}

func (p inboxPage) stop() {
	p.command.Process.Signal(os.Interrupt)
	p.command.Wait()
}

// inboxList is the part of the page's state that the rows need.
type inboxList struct {
	Rows          []struct{ ID string }
	Matches, Left int
}

// list repeats a search as the page does, until it is complete.
func (p inboxPage) list(t *testing.T, search string) inboxList {
	query := struct {
		Search string
		Count  int
	}{search, 50}
	for {
		if l := wallettest.Ask[inboxList](t, p.Page, "state", query); l.Left == 0 {
			return l
		}
	}
}

// finds checks a search, and returns the processor time of the command since its start.
func (p inboxPage) finds(t *testing.T, search string, matches int) time.Duration {
	t.Helper()
	if got := p.list(t, search).Matches; got != matches {
		t.Fatalf("%s finds %q in %d messages, want %d", p.command.Path, search, got, matches)
	}
	return processorTime(t, p.command.Process.Pid)
}

// firstList includes the start of the command.
func firstList(t *testing.T, s side, ann *penPal, n int) time.Duration {
	p := s.startInbox(t, ann, "--offline")
	defer p.stop()
	return p.finds(t, "", n)
}

// firstSearch follows the first list. An earlier command has searched for another word.
func firstSearch(t *testing.T, s side, ann *penPal, n int) time.Duration {
	earlier := s.startInbox(t, ann, "--offline")
	earlier.finds(t, "ben", n/2)
	earlier.stop()
	p := s.startInbox(t, ann, "--offline")
	defer p.stop()
	before := p.finds(t, "", n)
	return p.finds(t, "123", 20) - before
}

func readAll(t *testing.T, s side, ann *penPal, n int) time.Duration {
	printed, used := s.run(t, ann.command("read", "--all"))
	if got := strings.Count(printed, "a greeting"); got != n {
		t.Fatalf("%s prints %d messages, want %d", s.program, got, n)
	}
	return used
}

// download returns the checksum of the first file of a message. Keeping the file would take as long as the download.
func (p inboxPage) download(t *testing.T, id string) uint32 {
	r, _ := http.NewRequest(http.MethodPost, p.URL+"file", strings.NewReader(fmt.Sprintf(`{"id":%q}`, id))) // the URL is valid
	r.Header.Set("Authorization", "Bearer "+p.Secret)
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	sum := crc32.NewIEEE()
	if _, err := io.Copy(sum, res.Body); err != nil {
		t.Fatal(err)
	}
	return sum.Sum32()
}

// inboxDownload measures the download of a file that the same program has sent and fetched.
func inboxDownload(size int) measurement {
	return eachSide(func(t *testing.T, s side) figure {
		r, video := s.start(t, roomOfTheGuide()...), noiseOf(size)
		ann, ben := s.newPenPal(t, r), s.newPenPal(t, r)
		s.run(t, ann.command("read")) // the relay learns which form of parts the reader takes
		s.run(t, ben.command("send", string(ann.DID), "the holiday", "--attach", savedAs(t, "video.mp4", video)))
		p := s.startInbox(t, ann)
		defer p.stop()
		wallettest.Post(t, p.Page, "fetch", struct{}{})
		eventually(t, 3*time.Minute, func() (bool, string) {
			fetch := wallettest.Ask[struct{ Fetch struct{ Succeeded time.Time } }](t, p.Page, "state", struct{}{}).Fetch
			return !fetch.Succeeded.IsZero(), "the inbox has not fetched"
		})
		row, start := p.list(t, "").Rows[0], time.Now()
		got := p.download(t, row.ID)
		took := time.Since(start)
		if want := crc32.ChecksumIEEE(video); got != want {
			t.Fatalf("the download from %s has the checksum %x, want %x", s.program, got, want)
		}
		return figure{value: took.Seconds() * 1000}
	})
}
