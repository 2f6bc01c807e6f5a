package hookqueue

import (
	"encoding/json"

	"github.com/holdmail/holdmail/appliance/webhook"
)

// news is a message to the other relays. If it is lost, a delivery waits until a poll looks again, and a sender
// is told that its request is stored.
type news struct {
	Free     bool                        `json:"free,omitempty"`     // deliveries may be free
	Polls    *polls                      `json:"polls,omitempty"`    // polls have begun or ended
	Leased   []string                    `json:"leased,omitempty"`   // deliveries that the home computer has got
	Released []string                    `json:"released,omitempty"` // deliveries that have not reached it after all
	Answers  map[string]webhook.Response `json:"answers,omitempty"`  // by delivery
	Done     []string                    `json:"done,omitempty"`     // deliveries that get no more answers

	Registers bool `json:"registers,omitempty"` // the home computer registers its hooks, which ends its polls
}

// tell sends a message to the other relays, if there are any.
func (s *Service) tell(n news) {
	if s.peers == nil {
		return
	}
	if text, err := json.Marshal(n); err == nil { // the answers come from JSON
		s.peers.Tell(s.topic, text)
	}
}

// hear follows a message from another relay.
func (s *Service) hear(text []byte) {
	var n news
	if json.Unmarshal(text, &n) != nil {
		return // another version of the program has sent it
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.markLeased(n.Leased)
	s.markReleased(n.Released)
	s.answerAll(n.Done, n.Answers)
	if n.Registers {
		s.endPolls()
	}
	if n.Free {
		s.wakePoller()
	}
	if n.Polls != nil {
		s.notePolls(*n.Polls)
	}
}

// announce wakes a poll at each relay, because deliveries may be free.
func (s *Service) announce() {
	s.mu.Lock()
	s.wakePoller()
	s.mu.Unlock()
	s.tell(news{Free: true})
}
