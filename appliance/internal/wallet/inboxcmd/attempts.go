package inboxcmd

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

const (
	// tokenHeader names the attempt in the call submit, because its body has only the files.
	tokenHeader = "Holdmail-Token"
	// transferTimeout is how long the files may stand still, as in a tunnel that has broken without a word.
	transferTimeout = time.Minute
	// maxAttempts is how many attempts are remembered, unless more than that are being submitted.
	maxAttempts = 100
)

var (
	errOffline     = errors.New("holdmail inbox runs with --offline")
	errInterrupted = errors.New("it was interrupted on its way from the browser")
)

// ticket is the result of prepare.
type ticket struct {
	Token   string `json:"token"`
	Refusal string `json:"refusal"` // why the draft cannot be sent, or ""
	Limit   int64  `json:"limit"`   // as in outcome
}

// outcome is the result of an attempt. A token that this run of the command has not issued, or has forgotten, sends nothing.
// Its state is sent.Unknown unless a copy shows what has become of it, and the page then asks the owner before a new attempt.
type outcome struct {
	State  sent.State `json:"state"`
	Reason string     `json:"reason"`
	Limit  int64      `json:"limit"` // the bytes that the recipient's relay takes, if the draft has more, and otherwise 0
}

// attempt is one Send of a draft. The first of submit and end decides its outcome, and all later calls repeat that.
type attempt struct {
	token      string // is also the id of the message
	to         contacts.Contact
	submission sending.Submission
	transfer   transfer
	stopped    context.Context // ends with stop
	stop       context.CancelFunc

	once    sync.Once
	outcome outcome
}

// attempts remembers the newest attempts. It is safe for concurrent use.
type attempts struct {
	mu   sync.Mutex // guards kept
	kept []*attempt // the oldest first
}

// add remembers an attempt. To make room, it forgets the oldest ones that are not being submitted.
func (l *attempts) add(next *attempt) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.kept) >= maxAttempts {
		i := slices.IndexFunc(l.kept, func(a *attempt) bool { return !a.transfer.isOpen() })
		if i < 0 {
			break
		}
		l.kept = slices.Delete(l.kept, i, i+1)
	}
	l.kept = append(l.kept, next)
}

// find returns the attempt with a token, or nil.
func (l *attempts) find(token string) *attempt {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.IndexFunc(l.kept, func(a *attempt) bool { return a.token == token })
	if i < 0 {
		return nil
	}
	return l.kept[i]
}

// prepare checks a draft, asks the recipient's relay if its files are large, and issues a token. It sends nothing.
func (s *server) prepare(d draft) (ticket, error) {
	a := &attempt{token: uuid.NewV4().String()}
	a.stopped, a.stop = context.WithCancel(context.Background())
	if err := s.plan(a, d); err != nil {
		refusal := s.report(a, sent.NotSent, err)
		return ticket{a.token, refusal.Reason, refusal.Limit}, nil
	}
	s.attempts.add(a)
	return ticket{Token: a.token}, nil
}

// plan gives an attempt its recipient and its submission.
func (s *server) plan(a *attempt, d draft) error {
	if s.flags.Offline {
		return errOffline
	}
	content, err := s.contentOf(d, &a.transfer)
	if err != nil {
		return err
	}
	if a.to, content.Thread, err = s.recipientOf(d); err != nil {
		return err
	}
	a.submission, err = s.writer.Prepare(s.ctx, a.token, a.to, content)
	return err
}

// submit takes the files of an attempt, one after the other in the body, and sends the message.
func (s *server) submit(w http.ResponseWriter, r *http.Request) {
	token := r.Header.Get(tokenHeader)
	connection := http.NewResponseController(w)
	hold(s, w, func() (outcome, error) {
		return s.decide(token, func(a *attempt) (sent.State, error) {
			defer a.transfer.begin(r.Body, connection.SetReadDeadline)()
			ctx, cancel := context.WithCancelCause(s.ctx)
			defer cancel(nil)
			defer context.AfterFunc(a.stopped, func() { cancel(sending.ErrStopped) })()
			return a.submission.Submit(ctx)
		}), nil
	}, func(w http.ResponseWriter, o outcome) { s.page.SendJSON(w, o) })
}

// end breaks off the files of an attempt unless they have all come, and returns its outcome, which is then final.
func (s *server) end(token string) (outcome, error) {
	if a := s.attempts.find(token); a != nil {
		a.transfer.interrupt()
	}
	return s.decide(token, func(*attempt) (sent.State, error) { return sent.NotSent, errInterrupted }), nil
}

// stop is like end, and also breaks off the calls to the recipient's relay.
func (s *server) stop(token string) (outcome, error) {
	if a := s.attempts.find(token); a != nil {
		a.stop()
	}
	return s.end(token)
}

// decide returns the outcome of an attempt. It calls try unless the attempt has an outcome, or is about to get one.
func (s *server) decide(token string, try func(*attempt) (sent.State, error)) outcome {
	a := s.attempts.find(token)
	if a == nil {
		return s.outcomeOfCopy(token)
	}
	a.once.Do(func() {
		state, err := try(a)
		a.outcome, a.submission = s.report(a, state, err), sending.Submission{}
	})
	return a.outcome
}

// outcomeOfCopy returns the outcome of an attempt that an earlier run may have made.
func (s *server) outcomeOfCopy(token string) outcome {
	switch state := s.mailbox.StateOf(token); {
	case state == sent.Sent:
		return outcome{State: sent.Sent}
	case state.IsOpen():
		return outcome{State: sent.Waiting}
	}
	return outcome{State: sent.Unknown}
}

// report returns an outcome. A failure also becomes a notice, because the owner may have left the draft or closed the tab.
func (s *server) report(a *attempt, state sent.State, err error) outcome {
	if err == nil {
		return outcome{State: state}
	}
	if errors.Is(err, errInterrupted) {
		err = errInterrupted // without the name of the file
	}
	result := outcome{state, plainCause(notice.Brief(err)), sending.LimitIn(err)}
	if state != sent.NotSent {
		cli.Warn("%v", err)
		return result
	}
	what := "your message"
	if a.to.DID != "" {
		what += " to " + recipientName(a.to.Name, a.to.DID)
	}
	cli.Warn("%s was not sent: %v", what, err)
	s.notices.keep(keptNotice{Text: what + " was not sent: " + result.Reason, IsWarning: true, Token: a.token})
	return result
}

// transfer reads the files of an attempt from the browser. Any error is errInterrupted, also an early end.
type transfer struct {
	body io.Reader

	mu            sync.Mutex            // guards the rest
	setDeadline   func(time.Time) error // of the connection; nil outside its call
	isInterrupted bool
}

func (t *transfer) begin(body io.Reader, setDeadline func(time.Time) error) (end func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.body, t.setDeadline = body, setDeadline
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.body, t.setDeadline = nil, nil
	}
}

// isOpen reports whether the transfer has begun and not ended.
func (t *transfer) isOpen() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.setDeadline != nil
}

// Read implements io.Reader.
func (t *transfer) Read(p []byte) (int, error) {
	t.mu.Lock()
	isInterrupted := t.isInterrupted
	t.setDeadline(time.Now().Add(transferTimeout))
	t.mu.Unlock()
	if isInterrupted {
		return 0, errInterrupted
	}
	n, err := t.body.Read(p)
	if n == 0 && err != nil {
		return 0, errInterrupted
	}
	return n, nil
}

// interrupt ends the present Read, and all later ones.
func (t *transfer) interrupt() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.isInterrupted = true; t.setDeadline != nil {
		t.setDeadline(time.Now())
	}
}
