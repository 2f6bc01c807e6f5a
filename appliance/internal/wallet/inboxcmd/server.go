package inboxcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/folder"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
	"github.com/holdmail/holdmail/appliance/internal/wallet/receiving"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
)

var (
	//go:embed page.html
	pageHTML string
	//go:embed script/*.js
	scripts embed.FS
)

// document returns the page with its script.
func document() string {
	var script []byte
	for _, name := range []string{"server", "elements", "steady", "list", "deleting", "files", "conversation", "folders", "attaching", "sending", "writing", "notices", "outbox", "message", "reading", "inbox"} {
		part, _ := scripts.ReadFile("script/" + name + ".js") // the files are embedded
		script = append(script, part...)
	}
	return strings.Replace(pageHTML, "{{script}}", string(script), 1)
}

// maxRequestBytes is more than the longest text takes in JSON.
const maxRequestBytes = 2 * sending.MaxWholeBytes

// server responds to the calls of the page.
type server struct {
	ctx      context.Context // ends with the command, so that closing a tab cancels no change
	flags    receiving.FetchFlags
	command  command
	page     *localserver.Page
	mailbox  *receiving.Mailbox
	writer   sending.Writer
	backlogs *sending.Backlogs
	index    index
	fetches  fetches
	notices  notices
	attempts attempts

	calls     sync.RWMutex // has a reader for each call that runs
	lastFiles atomic.Pointer[attachments]
	shortLink atomic.Pointer[string] // never nil
}

// command tells a page whether a new link leads to the command that has served it.
type command struct {
	Version string `json:"version"` // of the program and its page
	Run     string `json:"run"`     // is random; a call to another run will get no response
}

// newServer returns a server whose mailbox the caller must close.
func newServer(ctx context.Context, f receiving.FetchFlags, version cli.Version) (s *server, err error) {
	html := document()
	s = &server{flags: f, page: localserver.NewPage(html, "holdmail inbox")}
	s.command = command{Version: fmt.Sprintf("%s %x", version, sha256.Sum256([]byte(html))), Run: rand.Text()} // a build may have no version
	s.flags.Notify = s.notices.take
	s.shortLink.Store(new(""))
	s.backlogs = sending.NewBacklogs(s.flags.CorrespondentFlags)
	s.fetches = fetches{requests: make(chan struct{}, 1), sightings: make(chan struct{}, 1), notices: &s.notices}
	if err := cli.Parse(&s.writer.LetterFlags, "--retry=0"); err != nil { // this reads the environment variables of send
		return nil, err
	}
	s.writer.CorrespondentFlags = s.flags.CorrespondentFlags
	if s.mailbox, err = receiving.OpenMailbox(ctx, s.flags); err != nil {
		return nil, err
	}
	s.index.mailbox, s.index.stepTime = s.mailbox, stepTime
	return s, nil
}

// routes take all arguments in the body of a POST, so that no URL has the words of a search.
func (s *server) routes() map[string]http.HandlerFunc {
	return map[string]http.HandlerFunc{
		"POST /state":        call(s, s.state),
		"POST /fetch":        call(s, s.fetch),
		"POST /message":      call(s, s.message),
		"POST /copy":         call(s, s.index.ownMessage),
		"POST /file":         respond(s, s.file, s.sendFile),
		"POST /zip":          respond(s, s.files, s.sendZIP),
		"POST /conversation": call(s, s.index.conversation),
		"POST /texts":        call(s, s.texts),
		"POST /mark":         call(s, s.mark),
		"POST /unread":       call(s, s.unread),
		"POST /count":        call(s, s.index.count),
		"POST /delete":       call(s, s.delete),
		"POST /prepare":      call(s, s.prepare),
		"POST /submit":       s.submit,
		"POST /end":          call(s, s.end),
		"POST /stop":         call(s, s.stop),
		"POST /try":          call(s, s.onQueued(s.backlogs.TryNow)),
		"POST /withdraw":     call(s, s.onQueued(s.cancelQueued)),
		"POST /accept":       call(s, s.onQueued(s.backlogs.Dismiss)),
		"POST /block":        call(s, s.block),
		"POST /name":         call(s, s.name),
		"POST /dismiss":      call(s, s.dismiss),
	}
}

// none is the argument or the result of a call that has none.
type none struct{}

// call is like respond for a result in JSON.
func call[In, Out any](s *server, do func(In) (Out, error)) http.HandlerFunc {
	return respond(s, do, func(w http.ResponseWriter, out Out) { s.page.SendJSON(w, out) })
}

// respond returns a handler for a call with an argument in JSON.
func respond[In, Out any](s *server, do func(In) (Out, error), send func(http.ResponseWriter, Out)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).SetReadDeadline(time.Time{}) // a long text in a slow tunnel may take minutes
		var in In
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequestBytes)).Decode(&in); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		hold(s, w, func() (Out, error) { return do(in) }, send)
	}
}

// hold calls do while the identity cannot be replaced, and responds with its result. It sends an error as text, which the page shows.
func hold[Out any](s *server, w http.ResponseWriter, do func() (Out, error), send func(http.ResponseWriter, Out)) {
	s.calls.RLock()
	defer s.calls.RUnlock()
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // a send through Tor, or a file in a slow tunnel, may take minutes
	var out Out
	err := s.mailbox.Hold(func() (err error) {
		out, err = do()
		return err
	})
	if err != nil {
		http.Error(w, displayname.Text(err.Error()), http.StatusConflict)
		return
	}
	send(w, out)
}

// state is all that the page keeps up to date.
type state struct {
	list
	Fetch   fetchStatus  `json:"fetch"`
	Notices []pageNotice `json:"notices"`
	Waiting []queued     `json:"waiting"`
	Sent    []queued     `json:"sent"` // what has left the outbox since a visible page has last asked
	Command command      `json:"command"`
	Offline bool         `json:"offline"`
	Link    string       `json:"link"` // the long one, which stands for the identity
	OwnLink ownLink      `json:"ownLink"`
	draftLimits
	ContactFlags string `json:"contactFlags"`
}

// draftLimits let the page refuse an attachment at once.
type draftLimits struct {
	MaxDraftBytes    int `json:"maxDraftBytes"`
	MaxAttachments   int `json:"maxAttachments"`
	MaxFolderEntries int `json:"maxFolderEntries"`
	MaxFolderDepth   int `json:"maxFolderDepth"`
}

func (s *server) state(q listQuery) (state, error) {
	fetch := s.fetches.current() // before the list, which then has all mail of a finished fetch
	list, err := s.index.list(q)
	waiting := s.queuedOf(s.backlogs.List(), list.Contacts) // before Sent, so that a message which leaves is in one of the two
	var sent []sending.Queued
	if q.IsVisible && err == nil {
		s.fetches.see()
		sent = s.backlogs.Sent()
	}
	limits := draftLimits{sending.MaxDraftBytes, didcrypt.MaxAttachments, folder.MaxEntries, folder.MaxLevels}
	return state{list: list, Fetch: fetch, Notices: s.notices.all(), Waiting: waiting, Sent: s.queuedOf(sent, list.Contacts),
		Command: s.command, Offline: s.flags.Offline, Link: s.mailbox.Link(), OwnLink: s.ownLink(),
		draftLimits: limits, ContactFlags: s.mailbox.ContactFlags()}, err
}

func (s *server) fetch(none) (none, error) {
	if !s.flags.Offline {
		s.fetches.rearm()
		s.fetches.request()
	}
	return none{}, nil
}

func (s *server) fetchOnce() error {
	s.index.retryUnopened()
	return s.mailbox.Fetch(s.fetches.counting(s.ctx))
}

// warnOf keeps an error, which may be nil, as a warning.
func (s *server) warnOf(err error) {
	if err != nil && s.ctx.Err() == nil {
		s.flags.Notify.Warn("%v", err)
	}
}

func (s *server) dismiss(id int) (none, error) {
	s.notices.dismiss(id)
	return none{}, nil
}

// open opens a message, however long the lookup of its sender takes.
func (s *server) open(id string) (item, opening.Message, error) {
	for attempt := 1; ; attempt++ {
		found, err := s.index.find(id)
		if len(found) == 0 {
			return item{}, opening.Message{}, cmp.Or(err, errGone)
		}
		it := found[0]
		if attempt == 1 && it.gist != nil && it.row.Sender == unopened {
			s.index.retryUnopened()
		}
		switch l, lookup := s.mailbox.Open(it.Entry); {
		case lookup != nil:
			select {
			case <-lookup:
			case <-s.ctx.Done():
				return it, l, context.Cause(s.ctx)
			}
		case attempt == 1 && errors.Is(l.Cause, fs.ErrNotExist): // another command may have numbered it just now
		default:
			return it, l, nil
		}
	}
}

func (s *server) message(id string) (message, error) {
	it, l, err := s.open(id)
	if len(l.Attachments) > 0 {
		s.lastFiles.Store(&attachments{id, l.Attachments})
	}
	return messageOf(it, l), err
}

// mark marks messages as read. The owner has opened one, so it also takes the mail that has stayed at the relays.
func (s *server) mark(ids []string) (bool, error) {
	if s.mailbox.HasMailToTake() {
		s.fetches.request()
	}
	return s.change("marking", ids, s.mailbox.MarkRead)
}

func (s *server) unread(ids []string) (bool, error) {
	return s.change("marking", ids, s.mailbox.MarkUnread)
}

// change applies do to the received messages among ids, and reports whether it has worked. A failure becomes a warning,
// because the tab may be closed by then. The warning stays until the next change of the same kind.
func (s *server) change(kind string, ids []string, do func(context.Context, []inbox.Entry) error) (bool, error) {
	found, err := s.index.find(ids...)
	if err != nil {
		return false, err
	}
	entries := make([]inbox.Entry, len(found))
	for i, it := range found {
		entries[i] = it.Entry
	}
	err = do(s.ctx, entries)
	s.notices.end(kind)
	if err != nil && s.ctx.Err() == nil {
		s.flags.Notify.While(kind, nil).Warn("%v", err)
	}
	return err == nil, nil
}
