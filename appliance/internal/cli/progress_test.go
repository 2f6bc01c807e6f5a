package cli

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// screen is a terminal that knows carriage returns and line feeds.
type screen struct {
	mu     sync.Mutex // guards all below
	above  string
	line   []byte
	column int
}

func (s *screen) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range p {
		switch {
		case b == '\r':
			s.column = 0
		case b == '\n':
			s.above += strings.TrimRight(string(s.line), " ") + "\n"
			s.line, s.column = nil, 0
		case s.column < len(s.line):
			s.line[s.column] = b
			s.column++
		default:
			s.line = append(s.line, b)
			s.column++
		}
	}
	return len(p), nil
}

func (s *screen) wantAfter(t *testing.T, d time.Duration, want string) {
	t.Helper()
	time.Sleep(d)
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	if got := s.above + strings.TrimRight(string(s.line), " "); got != want {
		t.Errorf("the screen has %q, want %q", got, want)
	}
}

func TestALongTransferHasOneLineUntilItEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l transferLine
		var s screen
		up := l.begin(&s, true, 200<<10)
		s.wantAfter(t, 1900*time.Millisecond, "")
		s.wantAfter(t, time.Second, "sending: connecting")
		up.Write(make([]byte, 100<<10))
		s.wantAfter(t, time.Second, "sending: 100 KiB of 200 KiB")

		show := l.hide()
		s.Write([]byte("hel"))
		l.hide()()
		s.wantAfter(t, time.Second, "hel")
		s.Write([]byte("lo\n"))
		show()

		down := l.begin(&s, false, -1)
		down.Write(make([]byte, 150<<10))
		s.wantAfter(t, 3*time.Second, "hello\nreceiving: 150 KiB")
		down.Close()
		up.Write(make([]byte, 100<<10))
		s.wantAfter(t, time.Second, "hello\nsending: 200 KiB, waiting for the relay")
		up.Close()
		s.wantAfter(t, 0, "hello\n")
	})
}

func TestATaskHasOneLineForAllItsEnvelopes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l transferLine
		var s screen
		task := Task{l.begin(&s, true, 3e6)}
		task.Show("encrypting", 2e6)
		s.wantAfter(t, 3*time.Second, "encrypting: 2 MB of 3 MB")
		task.Show("sending", 1.5e6)
		s.wantAfter(t, time.Second, "sending: 1.5 MB of 3 MB")
		task.End()
		s.wantAfter(t, 0, "")
	})
}
