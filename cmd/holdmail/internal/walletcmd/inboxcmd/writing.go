package inboxcmd

import (
	"cmp"
	"errors"
	"sync"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/contacts"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/displayname"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/sending"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/sent"
)

var errOffline = errors.New("holdmail inbox runs with --offline")

// draft is a text for a contact, or else a reply to a message.
type draft struct {
	Token   string `json:"token"`
	Contact string `json:"contact"`
	ReplyTo string `json:"replyTo"`
	Text    string `json:"text"`
}

// outcome is the result of sending.Writer for a draft.
type outcome struct {
	State  sent.State `json:"state"`
	Reason string     `json:"reason"`
}

// send sends each token once. A later call with that token gets the same outcome.
func (s *server) send(d draft) (outcome, error) {
	s.mu.Lock()
	once := s.sends[d.Token]
	if once == nil {
		once = sync.OnceValue(func() outcome { return s.report(s.write(d)) })
		s.sends[d.Token] = once
	}
	s.mu.Unlock()
	return once(), nil
}

func (s *server) write(d draft) (sent.State, error) {
	if s.flags.Offline {
		return sent.NotSent, errOffline
	}
	to, thread, err := s.recipientOf(d)
	if err != nil {
		return sent.NotSent, err
	}
	return s.writer.Submit(s.ctx, to, sending.Draft{Text: d.Text, Thread: thread})
}

// recipientOf returns the recipient of a draft, and its thread if it is a reply.
func (s *server) recipientOf(d draft) (to contacts.Contact, thread string, err error) {
	if d.ReplyTo == "" {
		to, err = s.writer.Recipient(d.Contact)
		return to, "", err
	}
	_, l, err := s.open(d.ReplyTo)
	if err := cmp.Or(err, l.Cause); err != nil {
		return to, "", err
	}
	if to, err = s.writer.SenderOf(l); err != nil {
		return to, "", err
	}
	return to, s.writer.BeginReply(l, to), nil
}

// report warns of a failed send, and returns its outcome.
func (s *server) report(state sent.State, err error) outcome {
	switch {
	case err == nil:
		return outcome{State: state}
	case state == sent.Waiting:
		cli.Warn("%v", err) // the page gets the warning of the Retrier
	default:
		s.flags.Warnings.Warn("your message was not sent: %v", err)
	}
	return outcome{state, displayname.Text(err.Error())}
}
