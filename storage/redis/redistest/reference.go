package redistest

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"testing"
	"time"
	"uuid"

	"github.com/gomodule/redigo/redis"
)

// Reference sends the commands that the reference service sends, one by one.
type Reference struct {
	*Server
	pool *redis.Pool
}

// ReferenceTTL is the TTL that the reference service gives to messages, in seconds.
const ReferenceTTL = 7 * 24 * 60 * 60

// Reference returns a client of the server. Its connections close when the test ends.
func (s *Server) Reference(t testing.TB) Reference {
	pool := &redis.Pool{MaxIdle: 4, Dial: func() (redis.Conn, error) { return redis.Dial("unix", filepath.Join(s.folder, "socket")) }}
	t.Cleanup(func() { pool.Close() })
	return Reference{s, pool}
}

// send is Do with a connection that stays open.
func (r Reference) send(t testing.TB, command string, args ...any) any {
	t.Helper()
	c := r.pool.Get()
	defer c.Close()
	reply, err := c.Do(command, args...)
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	return reply
}

// Add adds a message to a mailbox.
func (r Reference) Add(t testing.TB, recipient, envelope string) (id string) {
	t.Helper()
	id = uuid.NewV4().String()
	received := time.Now().UTC().Format("2006-01-02T15:04:05.000Z")
	r.List(t, recipient) // it measures the mailbox first
	r.send(t, "SET", "didcomm:msg:"+recipient+":"+id,
		fmt.Sprintf(`{"id":%q,"recipient":%q,"envelope":%s,"received":%q}`, id, recipient, Quote(envelope), received), "EX", ReferenceTTL)
	r.send(t, "SADD", "didcomm:inbox:"+recipient, id)
	r.send(t, "EXPIRE", "didcomm:inbox:"+recipient, ReferenceTTL)
	return id
}

// Quote returns text as JSON.
func Quote(text string) []byte {
	quoted, _ := json.Marshal(text) // never fails for a string
	return quoted
}

// List returns the envelopes in a mailbox by id.
func (r Reference) List(t testing.TB, recipient string) map[string]string {
	t.Helper()
	ids, err := redis.Strings(r.send(t, "SMEMBERS", "didcomm:inbox:"+recipient), nil)
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]string{}
	if len(ids) == 0 {
		return found
	}
	var keys []any
	for _, id := range ids {
		keys = append(keys, "didcomm:msg:"+recipient+":"+id)
	}
	messages, err := redis.Strings(r.send(t, "MGET", keys...), nil)
	if err != nil {
		t.Fatal(err)
	}
	for i, id := range ids {
		if messages[i] == "" {
			r.send(t, "SREM", "didcomm:inbox:"+recipient, id)
			continue
		}
		var m struct{ ID, Recipient, Envelope, Received string }
		if err := json.Unmarshal([]byte(messages[i]), &m); err != nil || m.ID != id || m.Recipient != recipient {
			t.Fatalf("the reference service cannot read %s: %v", messages[i], err)
		}
		found[id] = m.Envelope
	}
	return found
}

// Remove removes messages from a mailbox.
func (r Reference) Remove(t testing.TB, recipient string, ids ...string) {
	t.Helper()
	for _, id := range ids {
		r.send(t, "DEL", "didcomm:msg:"+recipient+":"+id)
		r.send(t, "SREM", "didcomm:inbox:"+recipient, id)
	}
}
