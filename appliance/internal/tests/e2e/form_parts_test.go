//go:build slow

package e2e

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
)

const (
	partBytes = 512 << 10
	// smallEnvelopes makes a file of threeParts too large for one envelope.
	smallEnvelopes = "ARCHON_DIDCOMM_UPLOAD_LIMIT=1mb"
	threeParts     = 2*partBytes + 1000
)

// roomOfTheGuide returns the limits that the guided set-up gives a closed relay with 10 GiB of free disk.
func roomOfTheGuide() []string {
	return []string{
		"ARCHON_DIDCOMM_MAX_TOTAL_BYTES=2048mb", "ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=1024mb",
		"ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_GLOBAL_BYTES=384mb", "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES=256mb",
	}
}

// after lets n requests pass, and has h answer the next one.
func (s *formSite) after(n int, h http.HandlerFunc) {
	if n == 0 {
		s.next(h)
		return
	}
	s.next(func(w http.ResponseWriter, r *http.Request) {
		s.after(n-1, h)
		s.passOn(w, r)
	})
}

// loseReceipt passes a deposit on, and answers as a login page, after which the page waits for a click.
func (s *formSite) loseReceipt(w http.ResponseWriter, r *http.Request) {
	s.passOn(httptest.NewRecorder(), r)
	fmt.Fprint(w, "<h1>Log in</h1>")
}

func refuseWith(status int, body string, header ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		for pair := range slices.Chunk(header, 2) {
			w.Header().Set(pair[0], pair[1])
		}
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}
}

func isPart(envelope string) bool {
	var outer struct{ Protected string }
	json.Unmarshal([]byte(envelope), &outer)
	header, _ := base64.RawURLEncoding.DecodeString(outer.Protected)
	return bytes.Contains(header, []byte(`"holdmail_part":true`))
}

// wantPosts checks what the page has posted: "p" is a part, "m" another envelope, and "=" repeats the bytes before it,
// and "?" earlier ones.
func (s *formSite) wantPosts(t testing.TB, want string) {
	t.Helper()
	got, all := "", s.deposits.all()
	for i, envelope := range all {
		switch {
		case i > 0 && envelope == all[i-1]:
			got += "="
		case slices.Contains(all[:i], envelope):
			got += "?"
		case isPart(envelope):
			got += "p"
		default:
			got += "m"
		}
	}
	if got != want {
		t.Errorf("the page has posted %q, want %q", got, want)
	}
}

// readsFiles checks the texts that read prints, and that each of these messages has the files.
func (p *penPal) readsFiles(t testing.TB, texts string, files ...[]byte) {
	t.Helper()
	for _, l := range p.reads(t, texts) {
		if len(l.Attachments) != len(files) {
			t.Fatalf("read prints the files %+v, want %d", l.Attachments, len(files))
		}
		for i, want := range files {
			wantContent(t, l.Attachments[i].Path, want)
		}
	}
}

// skip moves the page's calendar on.
func (b *tab) skip(t testing.TB, d time.Duration) {
	t.Helper()
	b.do(t, "evaluate", fmt.Sprintf("{ const now = Date.now; Date.now = () => now() + %d; }", d.Milliseconds()))
}

func (b *tab) addText(t testing.TB, text string) {
	t.Helper()
	b.do(t, "click", "#text")
	b.do(t, "type", text)
}

// sendHolding clicks Send, lets n deposits pass, and runs meanwhile while the relay has the next one and the page no receipt.
func (s *formSite) sendHolding(t testing.TB, b *tab, n int, meanwhile func()) {
	t.Helper()
	held, release := make(chan struct{}), make(chan struct{})
	defer close(release)
	s.after(n, func(w http.ResponseWriter, r *http.Request) {
		receipt := httptest.NewRecorder()
		s.passOn(receipt, r)
		close(held)
		<-release
		refuseWith(receipt.Code, receipt.Body.String(), "Holdmail-Receipt", receipt.Header().Get("Holdmail-Receipt"))(w, r)
	})
	b.do(t, "click", "#send")
	select {
	case <-held:
	case <-time.After(3 * time.Minute):
		t.Fatalf("the page has posted %d times, and reports %q", len(s.deposits.all()), b.text(t, "#status"))
	}
	meanwhile()
}

func TestTheFormInParts(t *testing.T) {
	t.Parallel()
	inEachBrowser(t, func(t *testing.T, browser string) {
		b := openTab(t, nil, browser)
		b.inOrder = true
		for _, story := range []struct {
			name  string
			check func(*testing.T, *tab)
		}{
			{"encodes base64", checkFormBase64},
			{"names its limit", checkPartsLimit},
			{"follows the format", checkPartsFormat},
			{"goes on after a failure and after Stop", checkPartsResume},
			{"gives no part to two messages", checkPartsChangedDraft},
			{"begins again when parts are old", checkPartsAge},
			{"says Sent only before parts expire", checkPartsLateReceipt},
			{"splits a draft after a proxy's 413, and not after the relay's", checkPartsFallback},
			{"waits for the rate limit", checkPartsRateLimit},
			{"goes on when the owner has fetched", checkPartsFullMailbox},
			{"posts no part in vain", checkPartsInVain},
			{"posts the parts again that the relay has lost", checkPartsLost},
			{"delivers once although the relay has lost parts", checkPartsLostAfterArrival},
			{"posts lost parts again only once in a try", checkPartsLostTwice},
			{"needs no receipts", checkPartsWithoutReceipts},
			{"says that a stopped upload takes the room", checkPartsStoppedUpload},
		} {
			t.Run(story.name, func(t *testing.T) { story.check(t, b) })
		}
	})
}

func checkFormBase64(t *testing.T, b *tab) {
	b.write(t, newFormSite(t).link, "")
	for _, size := range []int{0, 1, 2, 3, 4, 1000} {
		content := noiseOf(size)
		standard := base64.StdEncoding.EncodeToString(content)
		got := b.do(t, "evaluate", fmt.Sprintf("[toBase64, toBase64URL].map((encode) => encode(fromBase64(%q)))", standard))
		if want := standard + "," + base64.RawURLEncoding.EncodeToString(content); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func checkPartsLimit(t *testing.T, b *tab) {
	for want, settings := range map[string][]string{
		"3.4 MB":   nil,
		"147.6 MB": roomOfTheGuide(),
		"13.8 MB":  {"ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=64mb"},
		"500 MB":   {"ARCHON_DIDCOMM_MAX_TOTAL_BYTES=16384mb", "ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=8192mb"},
		"505 kB":   append(roomOfTheGuide(), "ARCHON_DIDCOMM_UPLOAD_LIMIT=900000"), // no part fits
	} {
		b.write(t, newFormSite(t, settings...).link, "")
		b.sees(t, "#size", "up to "+want)
	}

	s := newFormSite(t, roomOfTheGuide()...)
	s.ann.must(t, "policy", "archive")
	b.write(t, s.link, "")
	b.sees(t, "#size", "up to 73.8 MB")

	brief := `{"scope":{"type":"PERSONA","persona":"work"},"operator_did":"` + string(s.ann.DID) + `","revision":1,` +
		`"ruleset":[{"id":"brief","priority":0,"action":{"type":"BaseDidDelivery/v1"},"constraint_overrides":{"requested_cache_seconds":60}}]}`
	s.ann.must(t, "policy", "set", savedAs(t, "policy.json", []byte(brief)), "--persona", "work")
	b.write(t, s.link, "")
	b.sees(t, "#size", "up to 2.9 MB")
}

// Another project's wallet opens each envelope.
func checkPartsFormat(t *testing.T, b *tab) {
	s, wallets, file := newFormSite(t, smallEnvelopes), startLibrary(t, "didcomm-node"), noiseOf(threeParts)
	bob := wallets.create(t, s.url+"/didcomm")
	b.write(t, did.ID(bob).Invitation(s.url+"/didcomm"), "hello", savedAs(t, "scan.pdf", file), savedAs(t, "empty", nil))
	b.click(t, "#send", "Sent")
	s.wantPosts(t, "pppm")

	digest := func(text string) string {
		sum := sha256.Sum256([]byte(text))
		return base64.RawURLEncoding.EncodeToString(sum[:])
	}
	var links []string
	for i, piece := range slices.Collect(slices.Chunk(file, partBytes)) {
		envelope := s.deposits.all()[i]
		links = append(links, fmt.Sprintf("part:%s:%d", digest(envelope), len(piece)))
		got := wallets.do(t, extra{"open": envelope}).Message
		if text := got.Body.Content; got.From != "" || !strings.HasPrefix(text, fmt.Sprintf("Part %d of 3 of scan.pdf", i+1)) || !strings.Contains(text, "cat") {
			t.Errorf("part %d is from %q, with the text %q", i+1, got.From, text)
		}
		if a := got.Attachments; len(a) != 1 || a[0].Filename != fmt.Sprintf("scan.pdf.%03d", i+1) || a[0].Data.Base64 != base64.RawURLEncoding.EncodeToString(piece) {
			t.Errorf("part %d has %.100v, want its piece of the file", i+1, a)
		}
	}
	got := wallets.do(t, extra{"open": s.deposits.all()[3]}).Message
	if a := got.Attachments; len(a) != 2 || !slices.Equal(a[0].Data.Links, links) || a[0].Data.Hash != digest(strings.Join(links, " ")) || a[1].Data.Links != nil {
		t.Errorf("the message has %+v, want the links %q with their hash, and an inline file", a, links)
	}
}

func checkPartsResume(t *testing.T, b *tab) {
	s, scan, video := newFormSite(t, smallEnvelopes), noiseOf(1000), noiseOf(threeParts)
	b.write(t, s.link, "look", savedAs(t, "scan", scan), savedAs(t, "video", video))
	b.do(t, "evaluate", `window.locks = 0; Object.defineProperty(navigator, 'wakeLock', { value: { request: async () => (locks++, { release() { locks--; } }) } })`)
	s.after(1, s.loseReceipt)
	b.click(t, "#send", "did not get through", "goes on where")
	s.wantPosts(t, "pp")

	b.addText(t, " here")
	s.sendHolding(t, b, 1, func() {
		b.sees(t, "#percent", "99%")
		if locks := b.do(t, "evaluate", "locks"); locks != "1" {
			t.Errorf("the page has %s wake locks while it sends", locks)
		}
		b.click(t, "#stop", "did not get through", "You have stopped")
	})
	if locks := b.do(t, "evaluate", "locks"); locks != "0" {
		t.Errorf("the page has %s wake locks after Stop", locks)
	}
	s.ann.reads(t, "")
	b.click(t, "#send", "Sent")
	s.wantPosts(t, "pp=p=pm")
	s.ann.readsFiles(t, "look here", scan, video)
}

func checkPartsChangedDraft(t *testing.T, b *tab) {
	s, file := newFormSite(t, smallEnvelopes), noiseOf(threeParts)
	b.write(t, s.link, "a", savedAs(t, "scan", file))
	s.after(3, refuseWith(http.StatusForbidden, ""))
	b.click(t, "#send", "did not get through")
	b.addText(t, "b") // no message has arrived, so the parts are free
	s.next(s.loseReceipt)
	b.click(t, "#send", "may have arrived")
	s.next(refuseWith(http.StatusForbidden, ""))
	b.click(t, "#send", "An earlier attempt may have arrived")
	s.wantPosts(t, "pppmm=")

	b.addText(t, "c")
	b.click(t, "#send", "Sent")
	s.wantPosts(t, "pppmm=pppm")
	s.ann.readsFiles(t, "ab,abc", file)
}

func checkPartsAge(t *testing.T, b *tab) {
	for lifetime, limit := range map[time.Duration]time.Duration{10 * time.Hour: 5 * time.Hour, 240 * time.Hour: 24 * time.Hour} {
		s, file := newFormSite(t, smallEnvelopes, fmt.Sprint("ARCHON_DIDCOMM_MESSAGE_TTL_MS=", lifetime.Milliseconds())), noiseOf(threeParts)
		b.write(t, s.link, "old", savedAs(t, "scan", file))
		s.after(1, s.loseReceipt)
		b.click(t, "#send", "did not get through")
		b.skip(t, limit-time.Hour)
		s.next(s.loseReceipt)
		b.click(t, "#send", "goes on where")
		b.skip(t, time.Hour)

		s.sendHolding(t, b, 2, func() { b.skip(t, limit) }) // the last part
		b.sees(t, "#status", "did not get through", "begins again")
		s.wantPosts(t, "pp=??p")
		s.ann.reads(t, "")

		s.after(3, s.loseReceipt)
		b.click(t, "#send", "may have arrived", "will not arrive twice")
		b.skip(t, limit)
		b.click(t, "#send", "Sent")
		s.wantPosts(t, "pp=??p???m????")
		s.ann.readsFiles(t, "old", file)
	}
}

func checkPartsLateReceipt(t *testing.T, b *tab) {
	s := newFormSite(t, smallEnvelopes)
	b.write(t, s.link, "late", savedAs(t, "scan", noiseOf(threeParts)))
	s.sendHolding(t, b, 3, func() { b.skip(t, 7*24*time.Hour) })
	b.sees(t, "#status", "may have expired", "begins again", "will not arrive twice")
}

func checkPartsFallback(t *testing.T, b *tab) {
	s, file := newFormSite(t), noiseOf(threeParts)
	b.write(t, s.link, "signed", savedAs(t, "form.pdf", file))
	for _, ofTheRelay := range []http.HandlerFunc{
		refuseWith(http.StatusRequestEntityTooLarge, `{"error":"too large"}`, "Holdmail-Refused-By", "upload=1000"),
		refuseWith(http.StatusRequestEntityTooLarge, `{"code":"envelope_too_large"}`),
	} {
		s.next(ofTheRelay)
		b.click(t, "#send", "too large for this mailbox")
	}
	s.next(func(w http.ResponseWriter, _ *http.Request) {
		s.after(1, s.loseReceipt)
		w.WriteHeader(http.StatusRequestEntityTooLarge)
	})
	b.click(t, "#send", "goes on where")
	b.click(t, "#send", "Sent")
	s.wantPosts(t, "m==pp=pm")
	s.ann.readsFiles(t, "signed", file)
}

func checkPartsRateLimit(t *testing.T, b *tab) {
	const limited = `{"error":"Rate limit exceeded"}`
	s, file := newFormSite(t, smallEnvelopes), noiseOf(threeParts)
	b.write(t, s.link, "patient", savedAs(t, "scan", file))
	b.fakeClock(t)
	s.next(refuseWith(http.StatusTooManyRequests, limited, "Retry-After", "1"))
	b.do(t, "click", "#send")
	b.sees(t, "#status", "asks for a pause")
	b.click(t, "#stop", "You have stopped")

	s.after(3, refuseWith(http.StatusTooManyRequests, limited, "Retry-After", "40"))
	b.do(t, "click", "#send")
	b.sees(t, "#status", "asks for a pause")
	b.endPause(t)
	b.sees(t, "#status", "Sent")
	b.pauses(t, "20,40")
	s.wantPosts(t, "p=ppm=")
	s.ann.readsFiles(t, "patient", file)
}

func checkPartsFullMailbox(t *testing.T, b *tab) {
	s, file := newFormSite(t, smallEnvelopes, "HOLDMAIL_MAX_RECIPIENT_MESSAGES=2"), noiseOf(threeParts)
	path := savedAs(t, "scan", file)
	b.write(t, s.link, "much", path)
	b.do(t, "evaluate", "Promise.resolve(copies.get(attachments[0].file)).then(() => 0)")
	if err := os.Remove(path); err != nil { // the page has a copy
		t.Fatal(err)
	}
	b.click(t, "#send", "read their mail", "goes on where")
	s.ann.reads(t, "")
	b.click(t, "#send", "Sent")
	s.wantPosts(t, "ppp=m")
	s.ann.readsFiles(t, "much", file)
}

func checkPartsInVain(t *testing.T, b *tab) {
	s, path := newFormSite(t, append(roomOfTheGuide(), smallEnvelopes)...), savedAs(t, "video", make([]byte, 33_000_000)) // too large for a copy
	b.write(t, s.link, "", path)
	b.do(t, "evaluate", "document.querySelector('#text').value = 'x'.repeat(800000); 0")
	b.click(t, "#send", "Shorten the text")
	s.wantPosts(t, "")

	b.do(t, "evaluate", "document.querySelector('#text').value = ''")
	s.sendHolding(t, b, 0, func() {
		if err := os.Truncate(path, partBytes+1); err != nil {
			t.Fatal(err)
		}
	})
	b.sees(t, "#status", "video cannot be read")
	if n := len(s.deposits.all()); n > 2 { // the page may have read the second part before
		t.Errorf("the page has posted %d times, want at most twice", n)
	}
}

func (s *formSite) removeAll(t testing.TB) { s.ann.must(t, "remove", s.url, "--all") }

func checkPartsLost(t *testing.T, b *tab) {
	for confirmed, posts := range map[int]string{1: "pp??pm", 3: "pppm????"} {
		s, file := newFormSite(t, smallEnvelopes), noiseOf(threeParts)
		b.write(t, s.link, "whole", savedAs(t, "scan", file))
		s.sendHolding(t, b, confirmed-1, func() { s.removeAll(t) })
		b.sees(t, "#status", "Sent")
		s.wantPosts(t, posts)
		s.ann.readsFiles(t, "whole", file)
	}
}

func checkPartsLostAfterArrival(t *testing.T, b *tab) {
	s, file := newFormSite(t, smallEnvelopes), noiseOf(threeParts)
	b.write(t, s.link, "once", savedAs(t, "scan", file))
	s.after(3, s.loseReceipt)
	b.click(t, "#send", "may have arrived")
	s.ann.readsFiles(t, "once", file)
	s.ann.must(t, "send", string(s.ann.DID), "junk")
	s.removeAll(t)
	b.click(t, "#send", "Sent")
	s.wantPosts(t, "pppmm?????")
	s.ann.reads(t, "")
}

func checkPartsLostTwice(t *testing.T, b *tab) {
	s, file := newFormSite(t, smallEnvelopes), noiseOf(threeParts)
	b.write(t, s.link, "whole", savedAs(t, "scan", file))
	s.lasting(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Holdmail-Receipt") == "" {
			s.passOn(w, r)
		} else {
			w.WriteHeader(http.StatusPreconditionFailed)
		}
	})
	b.click(t, "#send", "did not get through", "lost a part of the upload twice")
	s.wantPosts(t, "pp??")
	s.lasting(nil)
	b.click(t, "#send", "Sent")
	s.wantPosts(t, "pp????pm")
	s.ann.readsFiles(t, "whole", file)
}

// A relay of release 12 gives none.
func checkPartsWithoutReceipts(t *testing.T, b *tab) {
	s, file := newFormSite(t, smallEnvelopes), noiseOf(threeParts)
	b.write(t, s.link, "plain", savedAs(t, "scan", file))
	s.lasting(func(w http.ResponseWriter, r *http.Request) {
		if got, ok := r.Header["Holdmail-Receipt"]; ok {
			t.Errorf("the page has made up the receipt %q", got)
		}
		response := httptest.NewRecorder()
		s.passOn(response, r)
		refuseWith(response.Code, response.Body.String())(w, r)
	})
	b.click(t, "#send", "Sent")
	s.wantPosts(t, "pppm")
	s.ann.readsFiles(t, "plain", file)
}

func checkPartsStoppedUpload(t *testing.T, b *tab) {
	const blame = "unfinished upload from this page"
	s, short := newFormSite(t, smallEnvelopes), noiseOf(threeParts)
	b.write(t, s.link, "sent", savedAs(t, "first", noiseOf(threeParts)))
	b.click(t, "#send", "Sent")
	s.ann.reads(t, "sent")
	b.do(t, "choose", savedAs(t, "long", noiseOf(2*threeParts)))
	s.after(2, errorOf(http.StatusTooManyRequests, "mailbox full"))
	b.click(t, "#send", "no room")
	if got := b.text(t, "#status"); strings.Contains(got, blame) {
		t.Errorf("with only this draft's parts, the page says %q", got)
	}
	s.sendHolding(t, b, 1, func() { b.click(t, "#stop", "You have stopped") })

	b.click(t, "#attachments button")
	b.addText(t, "between")
	b.click(t, "#send", "Sent")
	b.addText(t, "short")
	b.do(t, "choose", savedAs(t, "short", short))
	s.after(1, errorOf(http.StatusTooManyRequests, "mailbox full"))
	b.click(t, "#send", "did not get through", blame)
	s.ann.reads(t, "between")
	b.click(t, "#send", "Sent")
	s.ann.readsFiles(t, "short", short)
}
