//go:build slow

package redis_test

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	client "github.com/gomodule/redigo/redis"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis/redistest"
	"github.com/holdmail/holdmail/storage/storagetest"
)

// shared returns a store and the reference service on one server.
func shared(t *testing.T, change func(*storage.Options)) (storagetest.Engine, redistest.Reference) {
	s := redistest.New(t)
	s.Start(t)
	o := storagetest.Options(clock.System{})
	o.MessageTTL = redistest.ReferenceTTL * time.Second
	if change != nil {
		change(&o)
	}
	return open(t, s, o), s.Reference(t)
}

// mail returns the ids and the envelopes of a mailbox, in the order in which they are listed.
func mail(t testing.TB, e storagetest.Engine, recipient string) (ids, envelopes []string) {
	t.Helper()
	for m, err := range e.Mail.List(t.Context(), recipient, "") {
		if err != nil {
			t.Fatal(err)
		}
		var b strings.Builder
		if _, err := m.Body.WriteTo(&b); err != nil {
			t.Fatal(err)
		}
		ids, envelopes = append(ids, m.ID), append(envelopes, b.String())
	}
	return ids, envelopes
}

func deposit(t testing.TB, e storagetest.Engine, body string, recipients ...string) []string {
	t.Helper()
	ids, err := e.Mail.Add(t.Context(), storage.Envelope{Recipients: recipients, Body: []byte(body)})
	if err != nil {
		t.Fatal(err)
	}
	return ids
}

const (
	ann    = "did:cid:bagaaieraann"
	packed = `{"protected":"eyJ0eXAiOiJhIn0","text":"<é\u2028 \"q\" 😀\n>"}`
)

func TestKeysAreThoseOfTheReferenceService(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 2, 3, 4, 5, 678_000_000, time.UTC)
	e, r := shared(t, func(o *storage.Options) { o.Clock = clock.NewFake(now) })
	id := deposit(t, e, packed, ann)[0]
	if err := e.Challenges.Issue(t.Context(), "text"); err != nil {
		t.Fatal(err)
	}
	keys, err := client.Strings(r.Do(t, "KEYS", "didcomm:*"), nil)
	slices.Sort(keys)
	message := "didcomm:msg:" + ann + ":" + id
	if want := []string{"didcomm:challenge:text", "didcomm:inbox:" + ann, message}; err != nil || !slices.Equal(keys, want) {
		t.Errorf("the keys are %q; want %q", keys, want)
	}
	for key, want := range map[string]struct {
		kind string
		ttl  int64 // in seconds
	}{"didcomm:challenge:text": {"string", 300}, "didcomm:inbox:" + ann: {"set", redistest.ReferenceTTL}, message: {"string", redistest.ReferenceTTL}} {
		if kind, ttl := r.Do(t, "TYPE", key), r.Do(t, "TTL", key).(int64); kind != want.kind || ttl < want.ttl-60 || ttl > want.ttl {
			t.Errorf("%s is a %s for %d s; want a %s for %d s", key, kind, ttl, want.kind, want.ttl)
		}
	}
	if got := r.Text(t, "GET", "didcomm:challenge:text"); got != "1" {
		t.Errorf("a challenge is %q; want 1", got)
	}
	want := `{"id":"` + id + `","recipient":"` + ann + `","envelope":"{\"protected\":\"eyJ0eXAiOiJhIn0\",\"text\":\"<é\\u2028 \\\"q\\\" 😀\\n>\"}","received":"2026-01-02T03:04:05.678Z"}`
	if got := r.Text(t, "GET", message); got != want {
		t.Errorf("a message is %s\nwant         %s", got, want)
	}
}

func TestMailOfTheReferenceServiceIsServed(t *testing.T) {
	t.Parallel()
	e, r := shared(t, func(o *storage.Options) { o.Caps.RecipientMessages = 4 })
	first := r.Add(t, ann, packed)
	time.Sleep(2 * time.Millisecond) // its times have milliseconds
	second := r.Add(t, ann, "second")
	third := deposit(t, e, "third", ann)[0]
	if ids, envelopes := mail(t, e, ann); !slices.Equal(ids, []string{first, second, third}) || !slices.Equal(envelopes, []string{packed, "second", "third"}) {
		t.Errorf("the mailbox has %q, %q", ids, envelopes)
	}
	if got := r.List(t, ann); len(got) != 3 || got[first] != packed || got[third] != "third" {
		t.Errorf("the reference service reads %q", got)
	}
	// One is added and one removed, so the number of messages stays the same.
	r.Remove(t, ann, second)
	fourth := r.Add(t, ann, "fourth")
	if ids, _ := mail(t, e, ann); !slices.Equal(ids, []string{first, third, fourth}) {
		t.Errorf("after a change by the reference service the mailbox has %q", ids)
	}
	r.Add(t, ann, "fifth")
	if _, err := e.Mail.Add(t.Context(), storage.Envelope{Recipients: []string{ann}}); err == nil {
		t.Error("mail of the reference service does not count towards the cap")
	}
	if n, err := e.Mail.Remove(t.Context(), ann, []string{first, third}); n != 2 || err != nil {
		t.Errorf("Remove = %d, %v; want 2", n, err)
	}
	if got := r.List(t, ann); len(got) != 2 {
		t.Errorf("after a removal the reference service reads %q", got)
	}
	totals, err := e.Ledger.Totals(t.Context())
	if counted, errCount := e.Ledger.Recount(t.Context()); err != nil || errCount != nil || counted != totals || totals.Messages != 2 {
		t.Errorf("the totals are %+v, %v; a recount gives %+v, %v", totals, err, counted, errCount)
	}
}

// The reference service escapes little. Others may escape more.
func TestEveryWayToEscapeIsRead(t *testing.T) {
	t.Parallel()
	e, r := shared(t, nil)
	long := strings.Repeat("\"\n", 50_000) // in pieces that end within an escape sequence
	for _, tt := range []struct{ name, json, want string }{
		{"all escapes", `"\"\\\/\b\f\n\r\t\u00e9\u2028"`, "\"\\/\b\f\n\r\té\u2028"},
		{"a surrogate pair", `"\ud83d\ude00 😀"`, "😀 😀"},
		{"many pieces", string(redistest.Quote(long)), long},
		{"empty", `""`, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r.Do(t, "SET", "didcomm:msg:"+tt.name+":1", `{"id":"1","recipient":"`+tt.name+`","envelope":`+tt.json+`,"received":"2026-01-02T03:04:05.678Z"}`)
			r.Do(t, "SADD", "didcomm:inbox:"+tt.name, "1")
			if _, envelopes := mail(t, e, tt.name); len(envelopes) != 1 || envelopes[0] != tt.want {
				t.Errorf("the mailbox has %.100q; want %.100q", envelopes, tt.want)
			}
		})
	}
}

func TestEnvelopeMayBeginAnywhereInTheFirstPiece(t *testing.T) {
	t.Parallel()
	e, r := shared(t, nil)
	long := strings.Repeat("\n", 20_000)
	const before = len(`{"id":"1","recipient":"","envelope":"`)
	for start := 32<<10 - 15; start <= 32<<10; start++ {
		name := strings.Repeat("n", start-before)
		r.Do(t, "SET", "didcomm:msg:"+name+":1", fmt.Sprintf(`{"id":"1","recipient":"%s","envelope":%s,"received":"2026-01-02T03:04:05.678Z"}`, name, redistest.Quote(long)))
		r.Do(t, "SADD", "didcomm:inbox:"+name, "1")
		if _, envelopes := mail(t, e, name); len(envelopes) != 1 || envelopes[0] != long {
			t.Errorf("an envelope that begins at %d is %.100q", start, envelopes)
		}
	}
}

// A message that cannot be read must not hide the others, nor make each deposit read the whole mailbox.
func TestMalformedMessageCanBeRemoved(t *testing.T) {
	t.Parallel()
	e, r := shared(t, nil)
	r.Do(t, "SET", "didcomm:msg:ann:1", `{"id":"1","recipient":"ann","envelope":"\uZZZZ","received":"2026-01-02T03:04:05.678Z"}`)
	r.Do(t, "SADD", "didcomm:inbox:ann", "1")
	deposit(t, e, "kept", "ann")
	n := 0
	for m, err := range e.Mail.List(t.Context(), "ann", "") {
		if err != nil {
			t.Fatal(err)
		}
		if _, err := m.Body.WriteTo(io.Discard); errors.Is(err, storage.ErrDamaged) != (m.ID == "1") {
			t.Errorf("reading message %s: %v", m.ID, err)
		}
		n++
	}
	if removed, err := e.Mail.Remove(t.Context(), "ann", []string{"1"}); n != 2 || removed != 1 || err != nil {
		t.Errorf("%d messages were listed, and %d removed, %v; want 2 and 1", n, removed, err)
	}
}

func TestChallengesAreSharedWithTheReferenceService(t *testing.T) {
	t.Parallel()
	e, r := shared(t, nil)
	r.Do(t, "SET", "didcomm:challenge:theirs", "1", "PX", 300_000)
	for _, want := range []bool{true, false} {
		if live, err := e.Challenges.Consume(t.Context(), "theirs"); live != want || err != nil {
			t.Errorf("Consume = %v, %v; want %v", live, err, want)
		}
	}
	if err := e.Challenges.Issue(t.Context(), "ours"); err != nil {
		t.Fatal(err)
	}
	if got := r.Text(t, "GETDEL", "didcomm:challenge:ours"); got != "1" {
		t.Errorf("the reference service consumes %q; want 1", got)
	}
	if live, err := e.Challenges.Consume(t.Context(), "ours"); live || err != nil {
		t.Errorf("Consume after the reference service = %v, %v", live, err)
	}
}

func TestBothServicesWriteAtTheSameTime(t *testing.T) {
	t.Parallel()
	e, r := shared(t, nil)
	const each = 50
	var g sync.WaitGroup
	for i := range 4 {
		g.Go(func() {
			for n := range each {
				if text := fmt.Sprint(i, " ", n); i%2 == 0 {
					r.Add(t, ann, text)
				} else if _, err := e.Mail.Add(t.Context(), storage.Envelope{Recipients: []string{ann}, Body: []byte(text)}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	g.Wait()
	ids, envelopes := mail(t, e, ann)
	theirs := r.List(t, ann)
	if len(ids) != 4*each || len(theirs) != 4*each {
		t.Errorf("this engine lists %d messages, and the reference service %d; want %d", len(ids), len(theirs), 4*each)
	}
	for i, id := range ids {
		if theirs[id] != envelopes[i] {
			t.Errorf("%s is %q here, and %q for the reference service", id, envelopes[i], theirs[id])
		}
	}
}
