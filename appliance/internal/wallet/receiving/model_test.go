package receiving

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// TestTheMailFolderKeepsItsPromises runs random histories of the mail folders of two computers with one identity, and
// compares each with a model:
//
//   - Each whole file is printed as new or completed exactly once.
//   - No deleted mail returns.
//   - A part without its message stays for a week after it last came, and goes with the first complete fetch after that.
//   - It stays at the relay too, for a day or until half a share is full, and is not downloaded twice.
//   - A complete fetch misses no other mail, and leaves none at the relay.
//   - Cleaning up spares a message whose file a read has failed to write. The next read saves the file, and prints it again.
func TestTheMailFolderKeepsItsPromises(t *testing.T) { checkHistories(t, func(*reader) {}) }

// shortage takes away the room for parts until end is called.
type shortage func(*history) (end func())

func checkHistories(t *testing.T, prepare func(*reader), shortages ...shortage) {
	relay := newFlakyRelay(t)
	names := strings.Fields("read wait read page delete fetch clean" + strings.Repeat(" short", len(shortages)))
	wallettest.Printed(t, func() error {
		rapid.Check(t, func(rt *rapid.T) {
			first := newHistory(t, rt, relay)
			computers := []*history{first, first.twin()}[:rapid.IntRange(1, 2).Draw(rt, "computers")]
			for _, h := range computers {
				prepare(h.reader)
				h.shortages = shortages
			}
			for range rapid.IntRange(4, 12).Draw(rt, "steps") {
				first.deposit()
				h := computers[rapid.IntRange(0, len(computers)-1).Draw(rt, "computer")]
				steps := map[string]func(){"read": h.read, "page": h.usePage, "fetch": h.fetchOnly, "delete": h.delete, "wait": h.wait,
					"clean": h.clean, "short": h.fetchWithoutRoom}
				steps[rapid.SampledFrom(names).Draw(rt, "step")]()
				h.checkFiles()
			}
			for _, h := range computers {
				h.readWith("", fault{})
				h.checkFiles()
			}
		})
		return nil
	})
}

// modelEnvelope is a part or a letter.
type modelEnvelope struct {
	name, id, bytes string
	isSaved         bool           // on this computer
	savedAt         time.Duration  // since the start of the history
	isDeleted       bool           // with its message
	letter          *modelEnvelope // of a part
}

func (e *modelEnvelope) isPart() bool  { return e.letter != nil }
func (e *modelEnvelope) isLoose() bool { return e.isPart() && e.isSaved && !e.letter.isSaved }

func (e *modelEnvelope) isIn(names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.Contains(name, e.id) })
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
	isUnsaved    bool // a read has failed to write one of its files
	isSavedLate  bool // a later read has saved that file, and has not printed it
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
	return m.letter.isSaved && (m.number == 0 || hasNews || m.isSavedLate)
}

// history is a mail folder with its model. It is also the Screen of its reads.
type history struct {
	t              *rapid.T
	outer          *testing.T
	reader         *reader
	relay          *flakyRelay
	fault          fault
	hasFailedWrite bool // in the last read

	shortages    []shortage
	fetch        *modelFetch              // nil between two fetches
	downloads    map[string]time.Duration // when each of the relay's messages first came
	mayRepeat    bool                     // a part may be downloaded again
	hasLostParts bool                     // a part has left the folder without its message

	messages []*modelMessage
	all      []*modelEnvelope
	unsent   []*modelEnvelope
	now      time.Duration
	highest  int // number
}

func newHistory(outer *testing.T, t *rapid.T, relay *flakyRelay) *history {
	h := &history{t: t, outer: outer, reader: newReader(outer), relay: relay, downloads: map[string]time.Duration{}}
	h.reader.useRelays(relay.url)
	parts := rapid.SampledFrom([]int{100, 3}).Draw(t, "parts in half a share")
	state := relayState{isOld: rapid.Bool().Draw(t, "old relay"), room: 2 * parts * minPartBytes}
	relay.change(func() { relay.relayState = state })
	for range rapid.IntRange(1, 3).Draw(t, "messages") {
		h.write()
	}
	h.unsent = rapid.Permutation(h.all).Draw(t, "order")
	return h
}

// twin returns the history of a second computer, which has no mail yet.
func (h *history) twin() *history {
	other := &history{t: h.t, outer: h.outer, reader: h.reader.twin(), relay: h.relay, downloads: map[string]time.Duration{}}
	for _, m := range h.messages {
		same := &modelMessage{letter: new(*m.letter)}
		for _, f := range m.files {
			file := &modelFile{content: f.content}
			for _, p := range f.parts {
				file.parts = append(file.parts, &modelEnvelope{name: p.name, id: p.id, bytes: p.bytes, letter: same.letter})
			}
			same.files = append(same.files, file)
		}
		other.messages, other.all = append(other.messages, same), append(append(other.all, same.parts()...), same.letter)
	}
	return other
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
		inParts := wallettest.InParts
		if rapid.Bool().Draw(h.t, "raw") {
			inParts = wallettest.InRawParts
		}
		parts, attachment := inParts(h.outer, h.reader.DID(), "same.txt", []byte(f.content), len(name))
		for j, part := range parts {
			f.parts = append(f.parts, add(fmt.Sprint(name, "-part", j), part))
		}
		m.files, attachments = append(m.files, f), append(attachments, attachment)
	}
	m.letter = add(text, string(h.reader.seal(nil, text, with(attachments...))))
	for _, p := range m.parts() {
		p.letter = m.letter
	}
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
	for _, e := range next {
		h.relay.deposit(e.bytes)
	}
}

func (h *history) drawFault() fault {
	return rapid.SampledFrom([]fault{{}, {}, {}, {Cuts: true}, {Cuts: true, CutAfter: 1}, {Cuts: true, CutAfter: 2}, {LosesAck: true}, {StopsPrint: true}, {FailsWrite: true}, {FailsWrite: true}}).Draw(h.t, "fault")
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
	h.fault, h.hasFailedWrite = f, false
	if f.FailsWrite {
		r.Attachments = filepath.Join(h.reader.file, "below a file")
	} else {
		for _, m := range h.messages {
			m.isUnsaved, m.isSavedLate = false, m.isSavedLate || m.isUnsaved
		}
	}
	if !r.Offline {
		h.beginFetch(f, r.Keep)
	}
	err := r.Show(h.t.Context(), h)
	isFetched := r.Offline || h.endFetch()
	if errors.Is(err, errStopped) {
		return
	}
	if (err == nil) != (isFetched && !h.hasFailedWrite) {
		h.t.Fatalf("read %s ends with %v, want success: %t", flag, err, isFetched)
	}
	if i := slices.IndexFunc(h.messages, (*modelMessage).isDue); i >= 0 {
		h.t.Fatalf("read %s has not printed %s with all its whole files", flag, h.messages[i].letter.name)
	}
}

func (h *history) flags() FetchFlags {
	f := FetchFlags{MaxAnswer: 1 << 20}
	f.Identity, f.Contacts, f.Notify = h.reader.file, h.reader.contacts, notice.Print
	return f
}

var errStopped = errors.New("standard output is closed")

// Show implements Screen.
func (h *history) Show(l opening.Message) error {
	h.saveServed()
	if h.fault.StopsPrint {
		m := h.messageIn(l)
		m.hasStrayFile = m.hasStrayFile || m.number == 0
		return errStopped
	}
	h.see(l, l.New, func(a opening.Attachment) []byte {
		content, _ := os.ReadFile(a.Path)
		return content
	})
	return nil
}

// ShowOwn implements Screen.
func (h *history) ShowOwn(opening.Copy) error { return nil }

// Finish implements Screen.
func (h *history) Finish() {}

func (h *history) messageIn(l opening.Message) *modelMessage {
	i := slices.IndexFunc(h.messages, func(m *modelMessage) bool { return l.Text != nil && m.letter.name == *l.Text })
	if i < 0 || !h.messages[i].letter.isSaved {
		h.t.Fatalf("message %d is a part, or is deleted", l.Number)
	}
	return h.messages[i]
}

// see checks a letter that the owner sees, and notes its whole files.
func (h *history) see(l opening.Message, isNew bool, contentOf func(opening.Attachment) []byte) {
	h.t.Logf("the owner sees %d, new: %t, with %d files and the error %q", l.Number, isNew, len(l.Attachments), l.Error)
	m := h.messageIn(l)
	hasNews := m.number == 0 || m.isSavedLate
	m.isSavedLate = false
	for j, a := range l.Attachments {
		f := m.files[j]
		if a.Error != "" && h.fault.FailsWrite && !strings.Contains(a.Error, "incomplete") {
			m.isUnsaved, h.hasFailedWrite = true, true
			hasNews, f.isPrinted = hasNews || !f.isPrinted, true
			continue
		}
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
		h.beginFetch(h.drawFault(), false)
		err := page.Fetch(h.t.Context())
		if succeeds := h.endFetch(); (err == nil) != succeeds {
			h.t.Fatalf("the page's fetch ends with %v, want success: %t", err, succeeds)
		}
	}, func(page *Mailbox, e inbox.Entry) {
		isUnread := page.Unread()(e)
		l, _ := page.Open(e)
		h.must(page.MarkRead(h.t.Context(), []inbox.Entry{e}))
		l.Number = h.entryOf(page, h.messageOf(e)).Number
		h.see(l, isUnread, func(a opening.Attachment) []byte {
			var content strings.Builder
			a.Parts.WriteTo(&content)
			return []byte(content.String())
		})
	})
}

// fetchOnly saves the mail as the command fetch does at a terminal. No letter claims its parts, and the mail stays at the relay.
func (h *history) fetchOnly() {
	store := StoreForFetch(h.reader.Identity, h.reader.file, "")
	for _, m := range h.relay.state().mail {
		h.save(h.envelopeOf(m))
		h.must(store.Save(m))
	}
	h.must(store.Sync())
}

// delete deletes a message, which may be new.
func (h *history) delete() {
	h.withPage(func(*Mailbox) {}, func(page *Mailbox, e inbox.Entry) {
		h.must(page.Delete(h.t.Context(), []inbox.Entry{e}))
		h.messageOf(e).delete()
	})
}

func (m *modelMessage) delete() {
	for _, gone := range append(m.parts(), m.letter) {
		gone.isDeleted, gone.isSaved = gone.isSaved, false
	}
}

// clean deletes all messages that their age lets go.
func (h *history) clean() {
	opener := wallet.OfflineOpener(h.reader.Identity, inbox.Inbox(h.reader.mail()), contacts.Book{})
	aged, err := opener.ArrivedBefore(h.t.Context(), time.Now().Add(time.Hour))
	h.must(err)
	isChosen := inbox.OneOf(aged.Deletable)
	for _, m := range h.messages {
		goes := isChosen(inbox.Entry{ID: m.letter.id})
		switch {
		case goes && m.isUnsaved:
			h.t.Fatalf("cleaning up removes %s, whose file is not saved", m.letter.name)
		case goes:
			m.delete()
		case m.letter.isSaved && !m.isUnsaved && !m.isDue():
			h.t.Fatalf("cleaning up spares %s", m.letter.name)
		}
	}
	_, err = opener.Delete(h.t.Context(), aged.Deletable)
	h.must(err)
}

// wait lets time pass. Only the times of parts depend on the clock.
func (h *history) wait() {
	d := time.Duration(rapid.SampledFrom([]int{5, 50, 100, 167, 169}).Draw(h.t, "hours")) * time.Hour
	h.now += d
	h.reader.ageLeft(h.relay, d)
	for _, path := range h.reader.files("parts/*") {
		stat, err := os.Stat(path)
		h.must(err)
		h.must(os.Chtimes(path, time.Time{}, stat.ModTime().Add(-d)))
	}
}

// listFiles returns the names of all files, and the contents of the attachments.
func (h *history) listFiles() (names, attachments []string) {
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
	return names, attachments
}

// checkFiles checks that the folder has the envelopes of the model, and nothing of a deleted message.
func (h *history) checkFiles() {
	names, attachments := h.listFiles()
	for _, e := range h.all {
		if exists := e.isIn(names); exists != e.isSaved {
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
