package e2e

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
)

// recordingServer is an HTTPS server that records the paths of its requests.
type recordingServer struct {
	Endpoint string
	mu       sync.Mutex // guards paths
	paths    []string
}

// startRecordingServer starts a server that answers with answer.
func startRecordingServer(t testing.TB, ca *certificateAuthority, answer http.HandlerFunc) *recordingServer {
	t.Helper()
	s := &recordingServer{}
	s.Endpoint = "https://" + serveTLS(t, listenLocally(t), ca.issue(t, "localhost"), s.record(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		answer(w, r)
	})) + "/didcomm"
	return s
}

// record returns a handler that records the path before it calls answer.
func (s *recordingServer) record(answer http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		s.paths = append(s.paths, r.URL.Path)
		s.mu.Unlock()
		answer(w, r)
	}
}

// take returns the recorded paths and forgets them.
func (s *recordingServer) take() (paths []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	paths, s.paths = s.paths, nil
	return paths
}

func listenLocally(t testing.TB) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// serveTLS serves HTTPS on l until the test ends, and returns the address.
func serveTLS(t testing.TB, l net.Listener, p pair, answer http.HandlerFunc) string {
	t.Helper()
	certificate, err := tls.LoadX509KeyPair(p.Chain, p.Key)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(answer)
	server.Listener.Close()
	server.Listener, server.TLS = l, &tls.Config{Certificates: []tls.Certificate{certificate}}
	server.StartTLS()
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	return l.Addr().String()
}
