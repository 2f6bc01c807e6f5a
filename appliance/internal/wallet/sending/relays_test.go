package sending

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
)

func TestMain(m *testing.M) { installedtest.Main(m) }

// onionEndpoint has the form of an onion address, but no service.
const onionEndpoint = "http://p4ok4vrjjwqgb5ygu6udij3x6fdpmhwmtdmicvmxd2aqaxff5xzyqoqd.onion/didcomm"

// answer is what a server says to a post. A body with a brace in front is labelled as JSON.
type answer struct {
	status       int
	body, header string
}

// standIn gives each caller a challenge, and each post the answer that is set.
type standIn struct {
	*httptest.Server
	answer  atomic.Value
	next    atomic.Pointer[answer] // if it is not nil, it becomes the answer after one post
	limit   atomic.Int64           // if it is not 0, larger bodies get proxyLimit
	refused atomic.Int64           // if it is not 0, the letter of penPals with this size gets unexplained

	mu     sync.Mutex // guards posted
	posted []int64    // the sizes of the bodies
}

func newStandIn(t *testing.T, a answer) *standIn {
	s := &standIn{}
	s.answer.Store(a)
	s.Server = httptest.NewServer(s)
	t.Cleanup(s.Close)
	return s
}

func (s *standIn) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodGet {
		io.WriteString(w, `{"challenge":"`+strings.Repeat("c", 43)+`"}`)
		return
	}
	size, _ := io.Copy(io.Discard, r.Body)
	s.mu.Lock()
	s.posted = append(s.posted, size)
	s.mu.Unlock()
	a := s.answer.Load().(answer)
	if next := s.next.Swap(nil); next != nil {
		s.answer.Store(*next)
	}
	if limit := s.limit.Load(); limit > 0 && size > limit {
		a = proxyLimit
	}
	if refused := s.refused.Load(); refused > 0 && size*3/4/10_000 == refused {
		a = unexplained
	}
	if name, value, ok := strings.Cut(a.header, ": "); ok {
		w.Header().Set(name, value)
	}
	if strings.HasPrefix(a.body, "{") {
		w.Header().Set("Content-Type", "application/json")
	}
	w.WriteHeader(a.status)
	io.WriteString(w, a.body)
}

// takePosts returns the sizes of the posts since the last call.
func (s *standIn) takePosts() []int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	posted := s.posted
	s.posted = nil
	return posted
}

// turnTorOff leaves the wallet without Tor.
func turnTorOff(t *testing.T) {
	// The port of an open connection stays taken, and nothing listens there.
	conn, err := net.Dial("tcp", newStandIn(t, answer{}).Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	t.Setenv("ARCHON_DIDCOMM_TOR_PROXY", conn.LocalAddr().String())
}
