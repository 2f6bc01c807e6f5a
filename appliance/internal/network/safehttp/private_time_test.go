package safehttp

import (
	"context"
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// answering returns a dial to a host that sends answer, and then more every second.
func answering(answer, more string) dial {
	return func(context.Context, Endpoint) (net.Conn, error) {
		near, far := net.Pipe()
		closed := make(chan struct{})
		go func() { io.Copy(io.Discard, far); close(closed) }()
		go func() {
			for text := answer; text != ""; text = more {
				select {
				case <-closed:
					return
				case <-time.After(time.Second):
					io.WriteString(far, text)
				}
			}
		}()
		return near, nil
	}
}

func TestPrivateFailuresTakeExactlyTheSameTime(t *testing.T) {
	for name, by := range map[string]dial{
		"closed port":         func(context.Context, Endpoint) (net.Conn, error) { return nil, syscall.ECONNREFUSED },
		"no such machine":     func(ctx context.Context, _ Endpoint) (net.Conn, error) { <-ctx.Done(); return nil, ctx.Err() },
		"mute":                answering("", ""),
		"plain text":          answering("-ERR unknown command\r\n", ""),
		"404":                 answering("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n", ""),
		"answers without end": answering("HTTP/1.1 200 OK\r\n\r\n", " "),
	} {
		for _, scheme := range []string{"http", "https"} {
			t.Run(name+" by "+scheme, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					start := time.Now()
					time.Sleep(3 * time.Second) // the search for a public address counts too
					refuse := Target{Accept: func(int, []byte) error { return failed(Host, "not a relay", nil) }}
					to, m := Endpoint{Scheme: scheme, Host: "nas.example", Port: 443}, Message{Targets: []Target{refuse, refuse}}
					err := NewCourier(Options{}).sendPrivately(t.Context(), start, by, to, m)
					if f, ok := errors.AsType[*Failure](err); !ok || f.Message != unreachable || time.Since(start) != 11*time.Second {
						t.Errorf("%v after %v, want %q after 11s", err, time.Since(start), unreachable)
					}
				})
			})
		}
	}
}
