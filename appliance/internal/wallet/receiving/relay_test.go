package receiving

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/status"
)

// flakyRelay has one mailbox, and fails as its fault says.
type flakyRelay struct {
	url string

	mu sync.Mutex // guards relayState
	relayState
}

type relayState struct {
	isOld    bool // it ignores the member "saved"
	room     int  // bytes
	refused  time.Time
	mail     []client.Message
	lastID   int
	readUpTo string // the id of the last saved message that counts as read
	fault    fault

	// These say what has happened since a test has cleared them.
	served, removed []client.Message
	hasFailed       bool
}

// fault is what goes wrong in one command. The zero value is nothing.
type fault struct {
	Cuts       bool // the response to a fetch ends early
	CutAfter   int  // messages
	LosesAck   bool
	StopsPrint bool // standard output fails
	FailsWrite bool // no attachment can be saved
}

func newFlakyRelay(t *testing.T) *flakyRelay {
	r, mux := &flakyRelay{}, http.NewServeMux()
	mux.HandleFunc("/api/v1/challenge", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"challenge":%q}`, strings.Repeat("a", 43))
	})
	mux.HandleFunc("/api/v1/messages/fetch", r.fetch)
	mux.HandleFunc("/api/v1/messages/remove", r.remove)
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

func (r *flakyRelay) state() (s relayState) {
	r.change(func() { s = r.relayState; s.mail = slices.Clone(s.mail) })
	return s
}

func (r *flakyRelay) deposit(envelopes ...string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, envelope := range envelopes {
		r.lastID++
		received := time.Unix(1e9, 0).Add(time.Duration(len(envelope)+r.lastID<<20) * time.Millisecond).UTC()
		r.mail = append(r.mail, client.Message{ID: fmt.Sprintf("%06d", r.lastID), Envelope: envelope, Received: received})
	}
}

func (r *flakyRelay) fetch(w http.ResponseWriter, request *http.Request) {
	var asked struct {
		After string
		Saved []string
		Peek  bool
	}
	json.NewDecoder(request.Body).Decode(&asked)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.isOld {
		w.Header().Set("Holdmail-Room", fmt.Sprint(r.room))
	}
	mail := []client.Message{}
	for _, m := range r.mail {
		switch {
		case !asked.Peek: // this call only marks mail as read
			if m.ID > asked.After && r.readUpTo <= asked.After && slices.Contains(asked.Saved, m.ID) {
				r.readUpTo = m.ID
			}
			continue
		case m.ID <= asked.After, r.fault.Cuts && len(mail) == r.fault.CutAfter:
			continue
		case !r.isOld && slices.Contains(asked.Saved, m.ID):
			m.Envelope = ""
		default:
			r.served = append(r.served, m)
		}
		mail = append(mail, m)
	}
	var losses status.Losses
	if !r.refused.IsZero() {
		losses.Refused = status.Loss{Count: 1, Last: r.refused}
	}
	text, _ := json.Marshal(struct {
		Losses   status.Losses    `json:"losses"`
		Messages []client.Message `json:"messages"`
	}{losses, mail})
	if r.fault.Cuts {
		text, r.hasFailed = text[:len(text)-len("]}")], true
	}
	w.Write(text)
}

func (r *flakyRelay) remove(w http.ResponseWriter, request *http.Request) {
	var asked struct{ IDs []string }
	json.NewDecoder(request.Body).Decode(&asked)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fault.LosesAck {
		r.hasFailed = true
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	before := len(r.mail)
	r.mail = slices.DeleteFunc(r.mail, func(m client.Message) bool {
		isAsked := slices.Contains(asked.IDs, m.ID)
		if isAsked {
			r.removed = append(r.removed, m)
		}
		return isAsked
	})
	fmt.Fprintf(w, `{"removed":%d}`, before-len(r.mail))
}
