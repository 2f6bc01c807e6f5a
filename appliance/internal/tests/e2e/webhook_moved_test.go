//go:build long

package e2e

import (
	"io"
	"net"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// alias is a URL that leads new connections to a relay, which the test can change.
type alias struct {
	URL string
	to  atomic.Pointer[relay]
}

func newAlias(t testing.TB, to *relay) *alias {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	a := &alias{URL: "http://" + l.Addr().String()}
	a.to.Store(to)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go a.forward(conn)
		}
	}()
	return a
}

func (a *alias) forward(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", strings.TrimPrefix(a.to.Load().URL, "http://"))
	if err != nil {
		return
	}
	defer server.Close()
	go func() {
		_, _ = io.Copy(server, client)
		_ = server.Close()
	}()
	_, _ = io.Copy(client, server)
}

// The relay has moved to another machine, and the old one still runs and answers.
func TestPullFollowsARelayThatHasMoved(t *testing.T) {
	t.Parallel()
	h := newHomeComputer(t)
	old, moved, board := h.relay, newRelay(t), newRelay(t)
	moved.Env = append(moved.Env, old.Env[len(old.Env)-1]) // the setup code
	old.start(t)
	moved.start(t)
	name, clock := newAlias(t, old), moveToBoard(t, board)
	h.command = func() *exec.Cmd {
		cmd := h.holdmail(board.Run[0], "pull", "--relay", name.URL, "--to", h.receiver.URL+"/{hook}")
		cmd.Env = append(cmd.Env, board.Env[len(board.Env)-1]) // the clock
		return cmd
	}
	path := h.addHook(t, "door")
	h.start(t, path)
	h.deliver(t, path, "a ring there")
	h.receiver.await(t, 1)

	name.to.Store(moved)
	clock.pass(t, 6*time.Minute)
	// This ends the long poll. If pull was between two polls, it has left already, and never fetches this ring.
	h.deliver(t, path, "the last ring there")
	h.relay = moved
	h.registered(t, path)
	h.deliver(t, path, "the first ring here")
	eventually(t, time.Minute, func() (bool, string) {
		fromMoved := func(r handled) bool { return r.OriginalURL == moved.URL+path }
		return slices.ContainsFunc(h.receiver.handled(t), fromMoved), "no request has come from the new relay:\n" + h.log.String()
	})
}
