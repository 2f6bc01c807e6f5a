package client

import (
	"net/http"
	"strconv"
)

// WithSaved returns a copy of c whose fetches name up to 10,000 messages that the owner has saved and left at the relay.
// These come with empty envelopes, and the fetch does not wait if ids has any. Before its first message, such a fetch calls
// room with the bytes that one sender may leave in the mailbox. An older relay sends all envelopes, and room is not called.
func (c *Client) WithSaved(ids []string, room func(bytes int64)) *Client {
	asking := *c
	asking.saved = &savedMail{append([]string{}, ids...), room}
	return &asking
}

// savedMail has the arguments of WithSaved. A nil one names no message.
type savedMail struct {
	ids  []string
	room func(bytes int64)
}

// member returns the member "saved" of a request, or nil.
func (s *savedMail) member() []string {
	if s == nil {
		return nil
	}
	return s.ids
}

// receive takes the header of an answer.
func (s *savedMail) receive(header http.Header) {
	if bytes, err := strconv.ParseUint(header.Get("Holdmail-Room"), 10, 63); s != nil && err == nil {
		s.room(int64(bytes))
	}
}
