package connlimit

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/ratelimit/membudget"
)

// waitFor returns a handler that answers requests for /wait once release is closed, and others at
// once.
func waitFor(release <-chan struct{}) http.HandlerFunc {
	return func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/wait" {
			<-release
		}
	}
}

// start runs f in the background.
func start(f func() error) (result <-chan error) {
	c := make(chan error, 1)
	go func() { c <- f() }()
	return c
}

func TestTheConnectionThatIsIdleLongestIsClosedForANewOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		s := startServer(t, newLimiter(3, ""), unlimited(), waitFor(release))
		busy, active, idle := s.dial(t), s.dial(t), s.dial(t)
		answered := start(func() error { return busy.get("/wait") })
		time.Sleep(time.Second)
		if err := active.get("/"); err != nil {
			t.Fatal(err)
		}

		if err := s.dial(t).get("/"); err != nil { // after idle has been idle for idleGrace
			t.Errorf("the new connection: %v", err)
		}
		if _, err := idle.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("reading from the idle connection: %v, want %v", err, io.EOF)
		}
		close(release)
		if err := <-answered; err != nil {
			t.Errorf("the busy connection: %v", err)
		}
		if err := active.get("/"); err != nil {
			t.Errorf("the connection that was idle for a shorter time: %v", err)
		}
	})
}

func TestANewConnectionWaitsWhileAllOthersAreBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		s := startServer(t, newLimiter(1, ""), unlimited(), waitFor(release))
		busy := s.dial(t)
		busyAnswered := start(func() error { return busy.get("/wait") })
		synctest.Wait()
		newAnswered := start(func() error { return s.dial(t).get("/") })
		time.Sleep(time.Hour + time.Second/20) // between two looks of the limiter: on a pipe, each write waits for the client
		if len(newAnswered) > 0 {
			t.Errorf("above the limit: %v, want no answer yet", <-newAnswered)
		}
		close(release)
		if err := <-busyAnswered; err != nil {
			t.Errorf("the busy connection: %v", err)
		}
		busy.Close()
		if err := <-newAnswered; err != nil {
			t.Errorf("the new connection: %v", err)
		}
	})
}

func TestASourceMayUseAQuarterOfTheConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		s := startServer(t, newLimiter(8, "203.0.113.9/32"), unlimited(), waitFor(release))
		var answered []<-chan error
		for range 2 {
			busy := s.dial(t)
			answered = append(answered, start(func() error { return busy.get("/wait") }))
		}
		synctest.Wait()
		if err := s.dial(t).get("/"); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("the third connection of one source: %v, want %v", err, io.ErrClosedPipe)
		}
		close(release)
		for _, a := range answered {
			if err := <-a; err != nil {
				t.Errorf("a connection within the limit: %v", err)
			}
		}
	})
}

func TestClosingTheListenerEndsAnAcceptThatWaitsForTheLimiter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pipes := newPipeListener()
		l := newLimiter(1, "").Limit(pipes)
		pipes.dial(t)
		accepted, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		conn := accepted.(*Conn)
		conn.update(func() { conn.answering = true; conn.startBusy() })

		pipes.dial(t)
		second := start(func() error { _, err := l.Accept(); return err })
		time.Sleep(time.Hour)
		if len(second) > 0 {
			t.Fatalf("Accept above the limit = %v, want that it waits", <-second)
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
		if err := <-second; !errors.Is(err, net.ErrClosed) {
			t.Errorf("Accept = %v, want %v", err, net.ErrClosed)
		}
	})
}

func TestIfAllConnectionsAreBusyTheSlowestIsClosed(t *testing.T) {
	for _, tt := range []struct {
		name     string
		transfer func(t testing.TB, c client, host string, bytesPerSecond int)
	}{
		{"uploads", uploadSlowly},
		{"downloads", downloadSlowly},
		{"downloads by HTTP/2", downloadSlowlyByHTTP2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ended := make(chan string, 10) // the hosts of requests that ended early
				s := startServer(t, newLimiter(4, ""), unlimited(), func(w http.ResponseWriter, r *http.Request) {
					if err := transferAll(w, r); err != nil {
						ended <- r.Host
					}
				})
				s.dial(t).write(t, "GET /wait HTTP/1.1\r\nHost: waiting\r\n\r\n")
				tt.transfer(t, s.dial(t), "fast", 200_000)
				tt.transfer(t, s.dial(t), "slow", 10_000)
				tt.transfer(t, s.dial(t), "slowest", 1000)
				time.Sleep(time.Second / 20) // the limiter must look between two ticks of the clients

				for _, want := range []string{"slowest", "slow"} {
					start := time.Now()
					if err := s.dial(t).get("/"); err != nil {
						t.Fatal(err)
					}
					if took := time.Since(start); took > membudget.Grace+idleGrace {
						t.Errorf("a new connection waited for %v, want at most %v", took, membudget.Grace+idleGrace)
					}
					if got := <-ended; got != want {
						t.Errorf("the connection %q was closed, want %q", got, want)
					}
				}
				time.Sleep(time.Second)
				if len(ended) > 0 {
					t.Errorf("the connection %q was closed although no other needed its place", <-ended)
				}
			})
		})
	}
}

func TestAWaitForMailDoesNotCountAsSlowness(t *testing.T) {
	for name, download := range map[string]func(testing.TB, client, string, int){"HTTP/1": downloadSlowly, "HTTP/2": downloadSlowlyByHTTP2} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ended := make(chan string, 10)
				s := startServer(t, newLimiter(2, ""), unlimited(), func(w http.ResponseWriter, r *http.Request) {
					if r.Host == "reader" {
						time.Sleep(time.Minute)
					}
					if err := transferAll(w, r); err != nil {
						ended <- r.Host
					}
				})
				download(t, s.dial(t), "reader", 500_000)
				uploadSlowly(t, s.dial(t), "uploader", 80_000)
				time.Sleep(time.Minute + membudget.Grace + time.Second + time.Second/20)
				if err := s.dial(t).get("/"); err != nil {
					t.Fatal(err)
				}
				if got := <-ended; got != "uploader" {
					t.Errorf("the connection %q was closed, want the slower uploader", got)
				}
			})
		})
	}
}

// transferAll sends an endless answer for /download, waits for the client's end for /wait, and
// otherwise reads the request's body.
func transferAll(w http.ResponseWriter, r *http.Request) error {
	switch r.URL.Path {
	case "/wait":
		<-r.Context().Done()
		return r.Context().Err()
	case "/download":
		_, err := w.Write(make([]byte, 64<<20))
		return err
	}
	_, err := io.Copy(io.Discard, r.Body)
	return err
}

func uploadSlowly(t testing.TB, c client, host string, bytesPerSecond int) {
	c.write(t, fmt.Sprintf("POST / HTTP/1.1\r\nHost: %s\r\nContent-Length: 10000000\r\n\r\n", host))
	c.feed(t, bytesPerSecond/10, 1000, time.Second/10)
}

func downloadSlowly(t testing.TB, c client, host string, bytesPerSecond int) {
	c.write(t, "GET /download HTTP/1.1\r\nHost: "+host+"\r\n\r\n")
	inBackground(t, c, func() { _ = readSlowly(c, 64<<20, bytesPerSecond/10, time.Second/10) })
}

// downloadSlowlyByHTTP2 receives everything that the connection delivers, but opens the window of its
// stream slowly.
func downloadSlowlyByHTTP2(t testing.TB, c client, host string, bytesPerSecond int) {
	h := c.http2(t)
	inBackground(t, c, func() {
		answer, err := h.Get("http://" + host + "/download")
		if err != nil {
			t.Error(err)
			return
		}
		defer answer.Body.Close()
		_ = readSlowly(answer.Body, 64<<20, bytesPerSecond/10, time.Second/10)
	})
}
