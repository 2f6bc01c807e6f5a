package connlimit

import (
	"bytes"
	"io"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestARequestWithoutABodyHasNoneOnHTTP2(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(t, newLimiter(1, ""), unlimited(), func(_ http.ResponseWriter, r *http.Request) {
			if r.Body != http.NoBody {
				t.Errorf("the body is a %T, want http.NoBody", r.Body)
			}
		})
		answer, err := s.dial(t).http2(t).Get("http://relay/")
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
	})
}

// A handler that passes a call on to a slow node pauses between two reads and between two writes.
func TestAPauseOfTheHandlerDoesNotEndAStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 4 * streamWindow
		s := startServer(t, newLimiter(1, ""), unlimited(), func(w http.ResponseWriter, r *http.Request) {
			first := make([]byte, 1)
			io.ReadFull(r.Body, first)
			time.Sleep(StallTimeout + time.Second)
			rest, _ := io.ReadAll(r.Body)
			w.Write(first)
			http.NewResponseController(w).Flush()
			time.Sleep(StallTimeout + time.Second)
			w.Write(rest)
		})
		answer, err := s.dial(t).http2(t).Post("http://relay/", "", bytes.NewReader(make([]byte, size)))
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		if n, err := io.Copy(io.Discard, answer.Body); n != size || err != nil {
			t.Errorf("%d bytes came back, %v; want %d", n, err, size)
		}
	})
}

func TestBodiesThatWaitDoNotStopAnotherOnTheirConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memoryIsFree := make(chan struct{})
		s := startServer(t, newLimiter(1, ""), unlimited(), func(_ http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/waits" {
				<-memoryIsFree
			} else {
				defer close(memoryIsFree)
			}
			if _, err := io.Copy(io.Discard, r.Body); err != nil {
				t.Errorf("reading the body for %s: %v", r.URL.Path, err)
			}
		})
		h := s.dial(t).http2(t)
		upload := func(path string) {
			answer, err := h.Post("http://relay"+path, "", bytes.NewReader(make([]byte, 1<<20)))
			if err != nil {
				t.Error(err)
				return
			}
			answer.Body.Close()
		}
		var uploads sync.WaitGroup
		for range maxStreams - 1 {
			uploads.Go(func() { upload("/waits") })
			synctest.Wait()
		}
		upload("/has-memory")
		uploads.Wait()
	})
}

func TestTheAnswerToAnUnreadBodyComesBeforeTheEndOfItsStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(t, newLimiter(1, ""), unlimited(), func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "no", http.StatusRequestEntityTooLarge)
		})
		answer, err := s.dial(t).http2(t).Post("http://relay/", "", bytes.NewReader(make([]byte, 1<<20)))
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		answered := time.Now()
		if text, err := io.ReadAll(answer.Body); string(text) != "no\n" || err != nil || time.Since(answered) != lingerTime {
			t.Errorf("the answer is %q, %v, and ends after %v; want its end after %v", text, err, time.Since(answered), lingerTime)
		}
	})
}

// The transport that passes a body on to a node may still read it after the handler has returned.
func TestABodyMayBeReadAfterItsHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		left := make(chan io.Reader, 1)
		s := startServer(t, newLimiter(1, ""), unlimited(), func(_ http.ResponseWriter, r *http.Request) { left <- r.Body })
		answer, err := s.dial(t).http2(t).Post("http://relay/", "", bytes.NewReader(make([]byte, 1<<20)))
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		time.Sleep(time.Second)
		if _, err := io.Copy(io.Discard, <-left); err == nil {
			t.Error("the whole body was read after the end of its stream")
		}
	})
}

// The client acknowledges every byte, but never opens the window of its stream.
func TestAnHTTP2AnswerEndsIfItsClientTakesNoBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ended := make(chan error, 1)
		s := startServer(t, newLimiter(1, ""), unlimited(), func(w http.ResponseWriter, _ *http.Request) {
			var err error
			for piece := make([]byte, 3*maxStreamWrite); err == nil; {
				_, err = w.Write(piece)
			}
			ended <- err
		})
		answer, err := s.dial(t).http2(t).Get("http://relay/")
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		if answer.ProtoMajor != 2 {
			t.Fatalf("the answer came by %s, want HTTP/2", answer.Proto)
		}
		time.Sleep(StallTimeout + time.Second)
		if len(ended) == 0 {
			t.Errorf("the answer goes on after %v", StallTimeout)
		}
	})
}
