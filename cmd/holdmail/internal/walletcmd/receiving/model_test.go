package receiving

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/didcrypt"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/letter"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
)

// TestTheMailFolderKeepsItsPromises runs random histories of one mail folder, and compares it with a model:
//
//   - Each whole file is printed as new or completed exactly once.
//   - No deleted mail returns.
//   - A part without its message stays for a week, and goes with the first complete fetch after that.
func TestTheMailFolderKeepsItsPromises(t *testing.T) {
	relay := newFlakyRelay(t)
	wallettest.Printed(t, func() error {
		rapid.Check(t, func(rt *rapid.T) {
			h := newHistory(t, rt, relay)
			steps := map[string]func(){"read": h.read, "page": h.usePage, "fetch": h.fetchOnly, "delete": h.delete, "wait": h.wait}
			for range rapid.IntRange(4, 12).Draw(rt, "steps") {
				h.deposit()
				steps[rapid.SampledFrom(strings.Fields("read wait read page delete fetch")).Draw(rt, "step")]()
				h.checkFiles()
			}
			h.readWith("", fault{})
			h.checkFiles()
		})
		return nil
	})
}

// flakyRelay has one mailbox, and fails as its fault says.
type flakyRelay struct {
	url string

	mu     sync.Mutex // guards the rest
	mail   []client.Message
	lastID int
	fault  fault
}

// fault is what goes wrong in one command. The zero value is nothing.
type fault struct {
	Cuts       bool // the response to a fetch ends early
	CutAfter   int  // messages
	LosesAck   bool
	StopsPrint bool // standard output fails
}

func newFlakyRelay(t *testing.T) *flakyRelay {
	r, mux := &flakyRelay{}, http.NewServeMux()
	mux.HandleFunc("/api/v1/challenge", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"challenge":%q}`, strings.Repeat("a", 43))
	})
	mux.HandleFunc("/api/v1/messages/fetch", func(w http.ResponseWriter, _ *http.Request) {
		mail, isCut := r.response()
		text, _ := json.Marshal(map[string][]client.Message{"messages": mail})
		if isCut {
			text = text[:len(text)-len("]}")]
		}
		w.Write(text)
	})
	mux.HandleFunc("/api/v1/messages/remove", func(w http.ResponseWriter, request *http.Request) {
		var asked struct{ IDs []string }
		json.NewDecoder(request.Body).Decode(&asked)
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.fault.LosesAck {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		r.mail = slices.DeleteFunc(r.mail, func(m client.Message) bool { return slices.Contains(asked.IDs, m.ID) })
		fmt.Fprint(w, `{"removed":1}`)
	})
	server := httptest.NewServer(mux)
	server.Config.SetKeepAlivesEnabled(false) // a command leaves its idle connections to the end of its process
	t.Cleanup(server.Close)
	r.url = server.URL
	return r
}

func (r *flakyRelay) change(do func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
}

// response returns the messages that a fetch gets.
func (r *flakyRelay) response() (mail []client.Message, isCut bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	mail = append([]client.Message{}, r.mail...)
	if r.fault.Cuts {
		mail = mail[:min(len(mail), r.fault.CutAfter)]
	}
	return mail, r.fault.Cuts
}

// modelEnvelope is a part or a letter.
type modelEnvelope struct {
	name, id, bytes string
	isSaved         bool          // on this computer
	savedAt         time.Duration // since the start of the history
	isDeleted       bool          // with its message
}

type modelFile struct {
	content   string
	parts     []*modelEnvelope
	isPrinted bool // as a whole
}

func (f *modelFile) isWhole() bool {
	return !slices.ContainsFunc(f.parts, func(p *modelEnvelope) bool { return !p.isSaved })
}

type modelMessage struct {
	letter *modelEnvelope
	files  []*modelFile
	number int // 0 until it is printed
	// hasStrayFile means that a read has saved its files and failed to print it. Another message may get that number and folder.
	hasStrayFile bool
}

func (m *modelMessage) parts() (all []*modelEnvelope) {
	for _, f := range m.files {
		all = append(all, f.parts...)
	}
	return all
}

// isDue reports whether a read has to print the message as new.
func (m *modelMessage) isDue() bool {
	hasNews := slices.ContainsFunc(m.files, func(f *modelFile) bool { return f.isWhole() && !f.isPrinted })
	return m.letter.isSaved && (m.number == 0 || hasNews)
}

// history is a mail folder with its model. It is also the Screen of its reads.
type history struct {
	t      *rapid.T
	outer  *testing.T
	reader *reader
	relay  *flakyRelay
	fault  fault

	messages []*modelMessage
	all      []*modelEnvelope
	unsent   []*modelEnvelope
	now      time.Duration
	highest  int // number
}

func newHistory(outer *testing.T, t *rapid.T, relay *flakyRelay) *history {
	h := &history{t: t, outer: outer, reader: newReader(outer), relay: relay}
	h.reader.useRelays(relay.url)
	relay.change(func() { relay.mail = nil })
	for range rapid.IntRange(1, 3).Draw(t, "messages") {
		h.write()
	}
	h.unsent = rapid.Permutation(h.all).Draw(t, "order")
	return h
}

// write adds a message with files in parts.
func (h *history) write() {
	m, text := &modelMessage{}, fmt.Sprint("m", len(h.messages))
	add := func(name, envelope string) *modelEnvelope {
		h.all = append(h.all, &modelEnvelope{name: name, id: h.reader.idOf(envelope), bytes: envelope})
		return h.all[len(h.all)-1]
	}
	var attachments []didcrypt.Attachment
	for i, count := range rapid.SliceOfN(rapid.IntRange(1, 2), 1, 2).Draw(h.t, "parts") {
		name := fmt.Sprint(text, "-file", i)
		f := &modelFile{content: strings.Repeat(name, count)}
		parts, attachment := wallettest.InParts(h.outer, h.reader.DID(), "same.txt", []byte(f.content), len(name))
		for j, part := range parts {
			f.parts = append(f.parts, add(fmt.Sprint(name, "-part", j), part))
		}
		m.files, attachments = append(m.files, f), append(attachments, attachment)
	}
	m.letter = add(text, string(h.reader.seal(nil, text, with(attachments...))))
	h.messages = append(h.messages, m)
}

// GoString keeps the log of a failure short.
func (e *modelEnvelope) GoString() string { return e.name }
func (m *modelMessage) GoString() string  { return m.letter.name }

// deposit gives the relay some of the next envelopes, and perhaps any one once more.
func (h *history) deposit() {
	count := min(len(h.unsent), rapid.IntRange(0, 3).Draw(h.t, "deposits"))
	next := slices.Concat(h.unsent[:count], rapid.SliceOfN(rapid.SampledFrom(h.all), 0, 1).Draw(h.t, "copies"))
	h.unsent = h.unsent[count:]
	h.relay.change(func() {
		for _, e := range next {
			h.relay.lastID++
			h.relay.mail = append(h.relay.mail, client.Message{ID: fmt.Sprint(h.relay.lastID), Envelope: e.bytes})
		}
	})
}

func (h *history) drawFault() fault {
	return rapid.SampledFrom([]fault{{}, {}, {}, {Cuts: true}, {Cuts: true, CutAfter: 1}, {Cuts: true, CutAfter: 2}, {LosesAck: true}, {StopsPrint: true}}).Draw(h.t, "fault")
}

// expectFetch sets the relay's fault, and saves in the model what the next fetch brings. It reports whether that fetch succeeds.
func (h *history) expectFetch(f fault, keeps bool) (succeeds bool) {
	h.relay.change(func() { h.relay.fault = f })
	mail, isCut := h.relay.response()
	for _, m := range mail {
		h.save(m.Envelope)
	}
	acknowledges := len(mail) > 0 && !keeps
	return !isCut && !(f.LosesAck && acknowledges)
}

func (h *history) save(envelope string) {
	e := h.all[slices.IndexFunc(h.all, func(e *modelEnvelope) bool { return e.bytes == envelope })]
	if !e.isSaved && !e.isDeleted {
		e.isSaved, e.savedAt = true, h.now
	}
}

// expire removes from the model the parts that have waited for their message for over a week.
func (h *history) expire() {
	for _, m := range h.messages {
		for _, p := range m.parts() {
			if !m.letter.isSaved && h.now-p.savedAt > 7*24*time.Hour {
				p.isSaved = false
			}
		}
	}
}

func (h *history) read() {
	h.readWith(rapid.SampledFrom([]string{"", "", "--keep", "--offline", "--all", "--after"}).Draw(h.t, "flag"), h.drawFault())
}

func (h *history) readWith(flag string, f fault) {
	r := Reading{FetchFlags: h.flags(), All: flag == "--all", JSON: true}
	r.Keep, r.Offline = flag == "--keep", flag == "--offline"
	if flag == "--after" {
		r.After = new(wallet.Number(h.highest))
	}
	if f.StopsPrint && (r.All || r.After != nil) { // these print before they fetch
		r.Offline = true
	}
	h.fault = f
	isFetched := r.Offline || h.expectFetch(f, r.Keep)
	if isFetched && !r.Offline && !r.Keep {
		h.expire()
	}
	err := r.Show(h.t.Context(), h)
	if errors.Is(err, errStopped) {
		return
	}
	if (err == nil) != isFetched {
		h.t.Fatalf("read %s ends with %v, want success: %t", flag, err, isFetched)
	}
	if i := slices.IndexFunc(h.messages, (*modelMessage).isDue); i >= 0 {
		h.t.Fatalf("read %s has not printed %s with all its whole files", flag, h.messages[i].letter.name)
	}
}

func (h *history) flags() FetchFlags {
	f := FetchFlags{MaxAnswer: 1 << 20}
	f.Identity, f.Contacts = h.reader.file, h.reader.contacts
	return f
}

var errStopped = errors.New("standard output is closed")

// Show implements Screen.
func (h *history) Show(l letter.Letter) error {
	if h.fault.StopsPrint {
		m := h.messageIn(l)
		m.hasStrayFile = m.hasStrayFile || m.number == 0
		return errStopped
	}
	h.see(l, l.New, func(a letter.Attachment) []byte {
		content, _ := os.ReadFile(a.Path)
		return content
	})
	return nil
}

// ShowOwn implements Screen.
func (h *history) ShowOwn(letter.Copy) error { return nil }

// Finish implements Screen.
func (h *history) Finish() {}

func (h *history) messageIn(l letter.Letter) *modelMessage {
	i := slices.IndexFunc(h.messages, func(m *modelMessage) bool { return l.Text != nil && m.letter.name == *l.Text })
	if i < 0 || !h.messages[i].letter.isSaved {
		h.t.Fatalf("message %d is a part, or is deleted", l.Number)
	}
	return h.messages[i]
}

// see checks a letter that the owner sees, and notes its whole files.
func (h *history) see(l letter.Letter, isNew bool, contentOf func(letter.Attachment) []byte) {
	h.t.Logf("the owner sees %d, new: %t, with %d files and the error %q", l.Number, isNew, len(l.Attachments), l.Error)
	m := h.messageIn(l)
	hasNews := m.number == 0
	for j, a := range l.Attachments {
		f := m.files[j]
		if a.Error != "" {
			if f.isPrinted {
				h.t.Fatalf("file %d of %s was whole, and now has the error %q", j, m.letter.name, a.Error)
			}
			continue
		}
		if got := string(contentOf(a)); got != f.content {
			h.t.Fatalf("file %d of %s has %q, want %q", j, m.letter.name, got, f.content)
		}
		hasNews, f.isPrinted = hasNews || !f.isPrinted, true
	}
	if isNew != hasNews {
		h.t.Fatalf("%s is shown as new: %t, want %t", m.letter.name, isNew, hasNews)
	}
	if m.number == 0 {
		m.number = l.Number
	}
	if l.Number != m.number {
		h.t.Fatalf("%s has the number %d, and had %d", m.letter.name, l.Number, m.number)
	}
	h.highest = max(h.highest, l.Number)
}

// withPage opens the Mailbox of the inbox page, and calls before. It then chooses a message, and calls use if the folder has that.
func (h *history) withPage(before func(*Mailbox), use func(*Mailbox, inbox.Entry)) {
	page, err := OpenMailbox(h.t.Context(), h.flags())
	h.must(err)
	defer page.Close()
	before(page)
	if m := rapid.SampledFrom(h.messages).Draw(h.t, "chosen"); m.letter.isSaved {
		use(page, h.entryOf(page, m))
	}
}

func (h *history) entryOf(page *Mailbox, m *modelMessage) inbox.Entry {
	entries, err := page.List(func(e inbox.Entry) bool { return e.ID == m.letter.id })
	if err != nil || len(entries) != 1 {
		h.t.Fatalf("the page lists %s %d times, %v", m.letter.name, len(entries), err)
	}
	return entries[0]
}

func (h *history) messageOf(e inbox.Entry) *modelMessage {
	return h.messages[slices.IndexFunc(h.messages, func(m *modelMessage) bool { return m.letter.id == e.ID })]
}

// usePage fetches with the inbox page, and reads one message there.
func (h *history) usePage() {
	h.withPage(func(page *Mailbox) {
		succeeds := h.expectFetch(h.drawFault(), false)
		if err := page.Fetch(h.t.Context()); (err == nil) != succeeds {
			h.t.Fatalf("the page's fetch ends with %v, want success: %t", err, succeeds)
		}
		if succeeds {
			h.expire()
		}
	}, func(page *Mailbox, e inbox.Entry) {
		isUnread := page.Unread()(e)
		l, _ := page.Open(e)
		h.must(page.MarkRead(h.t.Context(), []inbox.Entry{e}))
		l.Number = h.entryOf(page, h.messageOf(e)).Number
		h.see(l, isUnread, func(a letter.Attachment) []byte {
			var content strings.Builder
			a.Parts.WriteTo(&content)
			return []byte(content.String())
		})
	})
}

// fetchOnly saves the mail as the command fetch does at a terminal. No letter claims its parts, and the mail stays at the relay.
func (h *history) fetchOnly() {
	h.expectFetch(fault{}, true)
	mail, _ := h.relay.response()
	store := StoreForFetch(h.reader.Identity, h.reader.file, "")
	for _, m := range mail {
		h.must(store.Save(m))
	}
	h.must(store.Sync())
}

// delete deletes a message, which may be new.
func (h *history) delete() {
	h.withPage(func(*Mailbox) {}, func(page *Mailbox, e inbox.Entry) {
		h.must(page.Delete(h.t.Context(), []inbox.Entry{e}))
		m := h.messageOf(e)
		for _, gone := range append(m.parts(), m.letter) {
			gone.isDeleted, gone.isSaved = gone.isSaved, false
		}
	})
}

// wait lets time pass. Only the times of the loose parts depend on the clock.
func (h *history) wait() {
	d := time.Duration(rapid.SampledFrom([]int{50, 100, 167, 169}).Draw(h.t, "hours")) * time.Hour
	h.now += d
	for _, path := range h.reader.files("parts/*") {
		stat, err := os.Stat(path)
		h.must(err)
		h.must(os.Chtimes(path, time.Time{}, stat.ModTime().Add(-d)))
	}
}

// checkFiles checks that the folder has the envelopes of the model, and nothing of a deleted message.
func (h *history) checkFiles() {
	var names, attachments []string
	h.must(filepath.WalkDir(filepath.Dir(h.reader.file), func(path string, f fs.DirEntry, err error) error {
		if err != nil || f.IsDir() {
			return err
		}
		names = append(names, f.Name())
		if strings.HasPrefix(f.Name(), "same") {
			content, _ := os.ReadFile(path)
			attachments = append(attachments, string(content))
		}
		return nil
	}))
	for _, e := range h.all {
		if exists := slices.ContainsFunc(names, func(name string) bool { return strings.Contains(name, e.id) }); exists != e.isSaved {
			h.t.Fatalf("the folder has a file for %s: %t, want %t", e.name, exists, e.isSaved)
		}
	}
	for _, m := range h.messages {
		for _, f := range m.files {
			if m.letter.isDeleted && !m.hasStrayFile && slices.Contains(attachments, f.content) {
				h.t.Fatalf("%s is deleted, and its file stays", m.letter.name)
			}
		}
	}
}

func (h *history) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}
