package mailbox

import (
	"encoding/json"
	"time"
)

// remoteMessage is what a relay tells the others about a message that it has stored.
type remoteMessage struct {
	Key []byte        `json:"key"`
	ID  string        `json:"id"`
	TTL time.Duration `json:"ttl"`
}

// tell tells the other relays what this one has stored.
func (m *Recent) tell(stored []remoteMessage) {
	if m.Stored == nil || len(stored) == 0 {
		return
	}
	text, err := json.Marshal(stored)
	if err != nil {
		panic(err) // the fields always marshal
	}
	m.Stored(text)
}

// Hear remembers messages that another relay has stored. The text comes from that relay's Stored.
func (m *Recent) Hear(text []byte) {
	var stored []remoteMessage
	if json.Unmarshal(text, &stored) != nil {
		return // from another version
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.now()
	for _, s := range stored {
		if len(s.Key) != len(recentKey{}) {
			continue
		}
		key := recentKey(s.Key)
		if known, ok := m.messages.Peek(key); ok && (known.storing != nil || m.counts(known, now)) {
			continue // this relay has stored the same message, or is doing so
		}
		m.messages.Add(key, recentMessage{id: s.ID, at: now, ttl: s.TTL})
	}
}
