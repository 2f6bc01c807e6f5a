//go:build slow

package e2e

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// inbox starts holdmail inbox, and returns its link.
func (p *penPal) inbox(t testing.TB, flags ...string) (link string, f follower) {
	t.Helper()
	return startInbox(t, p.command(append([]string{"inbox"}, flags...)...))
}

func startInbox(t testing.TB, cmd *exec.Cmd) (link string, f follower) {
	t.Helper()
	f = follower{cmd, &output{}}
	f.Env = append(f.Env, "BROWSER=", "DISPLAY=", "WAYLAND_DISPLAY=")
	f.Stdout, f.Stderr = f.printed, f.printed
	if err := f.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Process.Kill(); f.Wait() })
	f.prints(t, "The link works once")
	return regexp.MustCompile(`http://\S+#\S+`).FindString(f.printed.String()), f
}

// openInbox opens a person's inbox, and waits for its first fetch.
func (b *tab) openInbox(t testing.TB, p *penPal) follower {
	t.Helper()
	link, f := p.inbox(t)
	b.do(t, "open", link)
	b.do(t, "resize", "1200")
	b.sees(t, "header", "Last fetched")
	return f
}

func (b *tab) chooseRow(t testing.TB, text string) {
	t.Helper()
	b.sees(t, "#rows", text)
	b.do(t, "click", fmt.Sprintf("#rows ::-p-text(%s)", text))
	b.sees(t, "#details", "Message ")
}

// finds waits until an expression has a value.
func (b *tab) finds(t testing.TB, expression, want string) {
	t.Helper()
	eventually(t, 3*time.Minute, func() (bool, string) {
		got := b.do(t, "evaluate", expression)
		return got == want, fmt.Sprintf("%s is %q, want %q", expression, got, want)
	})
}

// annAndBen returns two people at one relay who have each other as contacts.
func annAndBen(t testing.TB) (r *relay, ann, ben *penPal) {
	r = startRelay(t)
	ann, ben = newPenPal(t).at(t, r.URL), newPenPal(t).at(t, r.URL)
	ann.must(t, "contact", "add", "Ben", string(ben.DID))
	ben.must(t, "contact", "add", "Ann", string(ann.DID))
	return r, ann, ben
}

func pngOf(t testing.TB, picture image.Image) []byte {
	t.Helper()
	var out bytes.Buffer
	if err := png.Encode(&out, picture); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func TestTheInbox(t *testing.T) {
	t.Parallel()
	inEachBrowser(t, func(t *testing.T, browser string) {
		b := openTab(t, nil, browser)
		t.Run("shows the form's message and keeps it inert", func(t *testing.T) { checkInboxStranger(t, b) })
		t.Run("answers once for each draft", func(t *testing.T) { checkInboxReplies(t, b) })
		t.Run("keeps a draft with its contact", func(t *testing.T) { checkInboxContacts(t, b) })
		t.Run("searches and deletes", func(t *testing.T) { checkInboxDeleting(t, b) })
		t.Run("marks no later message", func(t *testing.T) { checkInboxMarking(t, b) })
		t.Run("names a stranger and sends files", func(t *testing.T) { checkInboxAttaching(t, b) })
		t.Run("takes pasted files and makes photos smaller", func(t *testing.T) { checkInboxPhotos(t, b) })
		t.Run("offers smaller photos only where they help", func(t *testing.T) { checkInboxShrinkingOffer(t, b) })
		t.Run("undoes only within a draft", func(t *testing.T) { checkInboxUndo(t, b) })
		t.Run("has a banner only for a failure out of sight", func(t *testing.T) { checkInboxBanners(t, b) })
		t.Run("keeps drafts across links", func(t *testing.T) { checkInboxNewLink(t, b) })
		t.Run("saves a whole ZIP or none", func(t *testing.T) { checkInboxZIP(t, b) })
		t.Run("shows the size of a long fetch", func(t *testing.T) { checkInboxLongFetch(t, b) })
		t.Run("says that it has lost the command", func(t *testing.T) { checkInboxLoss(t, b) })
	})
}

func checkInboxStranger(t *testing.T, b *tab) {
	const markup, widths = `<img src=x onerror=alert(1)> https://mail.test/`, `[...document.images].map((i) => i.naturalWidth)`
	blank := func(width, height int) []byte {
		return pngOf(t, image.NewPaletted(image.Rect(0, 0, width, height), color.Palette{color.Black}))
	}
	s, large, scan := newFormSite(t), blank(8000, 7000), noiseOf(100_000)
	b.write(t, s.link, "Hello "+markup, savedAs(t, "<b>scan ü.html", scan), savedAs(t, "a.png", large), savedAs(t, "b.png", large),
		savedAs(t, "c.png", []byte(`<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"/>`)), savedAs(t, "d.txt", blank(30, 20)))
	b.do(t, "click", "#name")
	b.do(t, "type", "<i>Cleo")
	b.click(t, "#send", "Sent")

	b.openInbox(t, s.ann)
	b.sees(t, "#rows", "not proved\n“<i>Cleo”")
	b.chooseRow(t, "Hello")
	b.sees(t, "#reading", "Message 1", markup+"\n<i>Cleo", "<b>scan ü.html", "cannot answer")
	b.finds(t, widths, "8000,30")
	b.finds(t, "document.querySelectorAll('a, b, i').length", "0")
	b.do(t, "click", "#files button")
	saved := filepath.Join(b.downloads, "_b_scan ü.html")
	eventually(t, time.Minute, func() (bool, string) {
		got, err := os.ReadFile(saved)
		return bytes.Equal(got, scan), fmt.Sprintf("the download has %d bytes, %v", len(got), err)
	})
	b.do(t, "click", "#files ::-p-text(56 megapixels)")
	b.finds(t, widths, "8000,8000,30")
}

// loseResponse makes the page lose the response to its next submit, and keeps it from asking for the outcome until mend() runs.
const loseResponse = `((real, call) => {
	submit = async (...a) => { await real(...a); submit = real; throw 0; };
	fetch = (...a) => a[0] === 'end' ? Promise.reject(0) : call(...a);
	window.mend = () => { fetch = call; };
})(submit, fetch)`

func checkInboxReplies(t *testing.T, b *tab) {
	r, ann, ben := annAndBen(t)
	long := "alarm " + strings.Repeat("la ", 200) + "end"
	ben.must(t, "send", "Ann", long, "--attach", savedAs(t, "log.txt", nil))
	ben.must(t, "send", "Ann", "clear")
	command := b.openInbox(t, ann)
	b.chooseRow(t, "clear")
	b.sees(t, "#turns", long, "message 1 with 1 file")
	ann.reads(t, long+",clear", "--after", "0")

	ben.must(t, "send", "Ann", "later")
	b.do(t, "click", "#fetch")
	b.sees(t, "#turns", "later")
	for range 2 {
		b.do(t, "click", "#draft")
		b.do(t, "type", "ok")
		b.do(t, "evaluate", "[1, 2].forEach(() => document.getElementById('send').click())")
		b.sees(t, "#outcome", "Sent")
	}
	ann.reads(t, "later") // a conversation that was left open takes nothing from a bot

	b.do(t, "evaluate", loseResponse)
	b.do(t, "type", "once")
	b.do(t, "click", "#send")
	b.sees(t, "#outcome", "may have gone out")
	b.answerQuestions(t, false) // the command knows the token
	b.do(t, "evaluate", "['selectAll', 'delete', 'undo'].forEach((command) => document.execCommand(command))")
	b.finds(t, draftText, "once")
	b.do(t, "click", "#write") // the draft follows its recipient
	b.do(t, "evaluate", "mend(), document.getElementById('send').click()")
	b.sees(t, "#outcome", "Sent")
	ben.reads(t, "ok,ok,once")

	r.stop(t)
	b.do(t, "type", "late")
	b.do(t, "click", "#send")
	b.sees(t, "#turns", "waiting")
	b.sees(t, "#outbox", "1 message waits", "To Ben", "only while holdmail inbox runs", "cannot be reached")
	b.finds(t, "[...document.querySelectorAll('.bad')].some((e) => e.innerText && !e.innerText.includes('fetching from'))", "false")
	b.finds(t, "document.getElementById('draft').value", "")
	ann.must(t, "outbox", "--cancel", "all")
	b.sees(t, "#turns", "cancelled")
	for _, text := range []string{"right", "wrong"} {
		b.typeDraft(t, text)
		b.do(t, "click", "#send")
		b.sees(t, "#turns", text)
		b.finds(t, draftText, "")
	}
	b.sees(t, "#outbox", "2 messages wait")
	b.do(t, "evaluate", "document.querySelector('#turns button').click()")
	b.sees(t, "#turns li", "cancelled")
	b.sees(t, "#outbox", "1 message waits")
	command.Process.Signal(os.Interrupt)
	command.prints(t, "run: holdmail outbox --send")
	b.sees(t, "#problem", "run holdmail inbox for a new one")
}

func checkInboxContacts(t *testing.T, b *tab) {
	r, ann, ben := annAndBen(t)
	long := strings.Repeat("a line\n", 2000) + strings.Repeat("x", 12_000)
	ben.must(t, "send", "Ann", long)
	ben.at(t, r.URL, "--replace").must(t, "identity", "announce", "Ann")
	b.openInbox(t, ann)
	b.sees(t, "#notices", "Ben announces a new address") // although that message is not open
	b.chooseRow(t, "a line")
	b.sees(t, "#notices", "to keep the old address")
	b.finds(t, "document.getElementById('notices').innerText.match(/a new address/g).length", "1")
	b.finds(t, "document.querySelector('#text button')?.click(), [...document.querySelectorAll('#text .text')].map((e) => e.textContent.length)", "9996,4004,10000,2000")
	b.do(t, "click", "#draft")
	b.do(t, "type", "the PIN")
	ann.must(t, "contact", "add", "--replace", "Ben", string(ben.DID))
	b.sees(t, "#advice", "former address")
	b.finds(t, "document.getElementById('notices').innerText.includes('--replace')", "false")
	b.do(t, "click", "#write")
	b.sees(t, "#draft", "the PIN")

	ann.must(t, "contact", "add", "Eve", string(newPenPal(t).at(t, r.URL).DID))
	ann.must(t, "contact", "remove", "Ben")
	b.finds(t, "[document.getElementById('contact').value, document.getElementById('writing').hidden]", ",true")
	b.do(t, "evaluate", "drafts.clear()") // otherwise the tab asks before it closes
}

func checkInboxDeleting(t *testing.T, b *tab) {
	r, ann, _ := annAndBen(t)
	b.openInbox(t, ann)
	b.sees(t, "body", ann.link(t), "Only this machine can reach this link", "No mail here")
	ann.getsBacklog(t, r, "keep", 2, 0)
	ann.getsBacklog(t, r, "spam", 3, 0)
	b.do(t, "click", "#fetch")
	b.sees(t, "#tools", "5 messages", "5 new")
	b.do(t, "click", "#all")
	b.do(t, "click", "#search")
	b.do(t, "type", "s")
	b.sees(t, "#delete-selected", "Delete 3") // what the search hides is no longer selected
	b.do(t, "click", "#delete-selected")
	b.sees(t, "#summary", "0 matches")
	b.do(t, "click", "#search")
	b.do(t, "press", "Backspace")
	b.chooseRow(t, "keep0")
	b.do(t, "click", "#delete")
	b.sees(t, "main", "1 message", "1 new", "Choose a message")
	if got := ann.reads(t, "keep1", "--all")[0]; got.Number != 5 || !got.New {
		t.Errorf("read prints %+v, want the new message 5", got)
	}
}

func TestTheInboxAtAFixedPortAdvisesNoTunnelAndRefusesATakenOne(t *testing.T) {
	t.Parallel()
	_, ann, _ := annAndBen(t)
	ann.env = append(ann.env, "SSH_CONNECTION=", "SSH_TTY=")
	port := porttest.Reserved(t)
	link, first := ann.inbox(t, "--port", port)
	wallettest.OpenPage(t, link)
	if stdout, stderr, code := outcomeOf(t, ann.command("inbox", "--port", port)); stdout != "" || code != 1 || !strings.Contains(stderr, "another --port") {
		t.Errorf("at a taken port: got %q, %q and exit code %d; want only an error", stdout, stderr, code)
	}
	overSSH := ann.command("inbox", "--port", port)
	overSSH.Env = append(overSSH.Env, "SSH_CONNECTION=test")
	_, stderr, _ := outcomeOf(t, overSSH)
	if free := regexp.MustCompile(`may still run.*Port (\d+) is free.*all three places`).FindStringSubmatch(stderr); free == nil || free[1] == port {
		t.Errorf("under ssh: got %q, want a free port", stderr)
	}
	first.Process.Signal(os.Interrupt)
	if err := first.Wait(); err != nil || !strings.Contains(link, "127.0.0.1:"+port) || strings.Contains(first.printed.String(), "ssh") {
		t.Errorf("got %q, %v; want a link with the port, and no advice", first.printed, err)
	}
}

func TestASearchThatEndsEarlyStillNamesTheMessagesThatItHasTaken(t *testing.T) {
	t.Parallel()
	r, ann, _ := annAndBen(t)
	long := strings.Repeat("more than a pipe holds ", 50_000)
	for _, text := range []string{"short", long} {
		ann.gets(t, r, didcrypt.Basic("", ann.DID, text, time.Now()), didcrypt.Secret{})
	}
	search := exec.Command(program(t, "script"), "-qc", `"$PROGRAM" read --all | head -n 1 >/dev/null`, "/dev/null")
	search.Env = append(ann.command().Env, "PROGRAM="+tested, "SHELL=/bin/sh")
	if shown, _, _ := outcomeOf(t, search); !strings.HasSuffix(shown, "count as read: 1\r\n") {
		t.Errorf("the terminal shows %q, want the number 1 and no error", shown)
	}
	ann.reads(t, long)
}

// landscape draws hills below a sun.
func landscape(sky color.NRGBA, shift float64) image.Image {
	picture := image.NewNRGBA(image.Rect(0, 0, 1200, 800))
	for i := range 1200 * 800 {
		x, y := float64(i%1200), float64(i/1200)
		fade := func(c uint8) uint8 { return c + uint8(float64(250-c)*y/800) }
		c := color.NRGBA{fade(sky.R), fade(sky.G), fade(sky.B), 255}
		if math.Hypot(x-300-150*shift, y-180-50*shift) < 70 {
			c = color.NRGBA{255, 244, 200, 255}
		}
		for hill := 0.0; hill < 3; hill++ {
			if y > 430+110*hill+60*math.Sin(x/190+2*hill+shift)+14*math.Sin(x/53+hill) {
				c = color.NRGBA{uint8(120 - 40*hill), uint8(165 - 32*hill), uint8(150 - 38*hill), 255}
			}
		}
		picture.SetNRGBA(i%1200, i/1200, c)
	}
	return picture
}

func TestTheInboxIsAccessibleInEachState(t *testing.T) {
	t.Parallel()
	r, ann, ben := annAndBen(t)
	b := openTab(t, nil, "chromium")
	look := func(state string) {
		t.Helper()
		checkViews(t, b, "inbox-"+state, [][]string{{"320", "light"}, {"360", "dark"}, {"360", "light"}, {"1100", "dark"}, {"1100", "light"}})
	}
	b.openInbox(t, ann)
	look("empty")

	fromForm := func(name, text string, files ...didcrypt.Attachment) {
		m := didcrypt.Basic("", ann.DID, "", time.Now())
		m.Body, m.Attachments = fmt.Appendf(nil, `{"content":%q,"name":%q}`, text+"\n"+name, name), files
		ann.gets(t, r, m, didcrypt.Secret{})
	}
	fromForm("Dev", "Here is the signed lease. The code for the key box is 4817.", didcrypt.Attachment{Filename: "lease.pdf", Content: noiseOf(412_000)})
	ben.must(t, "send", "Ann", "Are you back in town?")
	ann.must(t, "read")
	ann.must(t, "reply", "2", "Since last night.")
	ben.must(t, "send", "Ann", "Lunch at noon?")
	fromForm("Cleo", "Hi Ann, greetings from the hills! We walked from morning to evening.",
		didcrypt.Attachment{Filename: "morning.png", Content: pngOf(t, landscape(color.NRGBA{110, 170, 225, 255}, 0))},
		didcrypt.Attachment{Filename: "evening.png", Content: pngOf(t, landscape(color.NRGBA{240, 140, 90, 255}, 3.5))})
	b.tabTo(t, "fetch")
	b.do(t, "press", "Enter")
	b.sees(t, "#tools", "4 messages", "2 new")
	press := func(keys ...string) {
		for _, key := range keys {
			b.do(t, "press", key)
		}
	}
	b.tabTo(t, "all")
	press("Tab", "Space")
	look("list")
	press("Space", "Tab", "Enter")
	b.finds(t, "document.images.length", "2")
	b.sees(t, "#details", "Message 3")
	look("photos")

	press("Escape", "ArrowDown", "Enter")
	b.sees(t, "#details", "Message 4")
	cleo := newPenPal(t).at(t, r.URL)
	cleo.must(t, "send", string(ann.DID), "Good morning")
	newPenPal(t).at(t, r.URL).must(t, "send", string(ann.DID), "Hello "+strings.Repeat("w", 300))
	ann.must(t, "read")
	r.stop(t)
	b.tabTo(t, "draft")
	b.do(t, "type", "Better at one")
	press("Tab", "Enter")
	b.sees(t, "main", "waiting", "1 message waits")
	look("conversation")
	b.do(t, "click", "#fetch")
	b.sees(t, "#fetched", "has failed")
	b.sees(t, "#notices", "Dismiss")
	look("warning")
	b.do(t, "click", "#notices button")
	b.finds(t, "document.getElementById('notices').innerText", "")
	b.chooseRow(t, "Hello")
	b.sees(t, "#advice", "holdmail contact add NAME 6")
	look("stranger")
	b.do(t, "press", "Escape")
	ann.must(t, "contact", "add", "Bernadette Oyelaran-Whitfield", string(cleo.DID))
	b.sees(t, "#rows", "Bernadette")
	b.do(t, "resize", "360")
	b.finds(t, "[...document.querySelectorAll('#rows .name')].some((e) => e.scrollWidth > e.clientWidth)", "false")
	look("names")
	ann.must(t, "contact", "remove", "Bernadette Oyelaran-Whitfield")
	b.finds(t, "state.contacts.length", "1")
	b.do(t, "click", "#write")
	b.sees(t, "#turns", "Lunch")
	b.do(t, "choose", savedAs(t, "directions.pdf", noiseOf(9000)))
	b.do(t, "choose", savedAs(t, "PXL_20261230_093000123.PORTRAIT.ORIGINAL.jpg", phonePhoto(t, 1600, 1200)))
	b.sees(t, "#writing", "Make photos smaller")
	look("write")
	b.do(t, "click", "#shrink")
	b.sees(t, "#outcome", "smaller now")
	look("smaller")
	b.do(t, "evaluate", "drafts.clear()") // otherwise the tab asks before it closes
	b.do(t, "click", "#search")
	b.do(t, "type", "ben")
	b.sees(t, "#summary", "4 matches")
	b.do(t, "click", "#rows ::-p-text(Since last)")
	b.sees(t, "#reading", "You to Ben", "Lunch")
	look("own")
}
