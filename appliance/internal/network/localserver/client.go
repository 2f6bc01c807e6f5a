package localserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/network/neterr"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

// ErrNotRunning means that no program listens on a Unix socket.
var ErrNotRunning = errors.New("no such program is running there")

const maxReason = 1 << 10 // size limit of the reason for an error, in bytes

// Listens reports whether a program listens on a socket from ListenUnix, and this user may call it.
func Listens(socket string) bool {
	conn, err := reach(socket)
	if err != nil {
		return false
	}
	_ = conn.Close() // no request was sent
	return true
}

// Ask returns the answer of the program at a Unix socket, which the caller closes. The error is the
// program's reason if it refuses, ErrNotRunning if the program does not run, and fs.ErrPermission if this
// user may not open the socket. program is its name in messages.
func Ask(ctx context.Context, program, socket, method, path string, body io.Reader) (answer io.ReadCloser, err error) {
	transport := outgoing.Over(func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx, socket) })
	transport.DisableKeepAlives = true
	r, err := http.NewRequestWithContext(ctx, method, "http://socket"+path, body)
	if err != nil {
		return nil, err
	}
	res, err := (&http.Client{Transport: transport}).Do(r)
	switch {
	case errors.Is(err, ErrNotRunning), errors.Is(err, fs.ErrNotExist), neterr.IsRefused(err):
		return nil, fmt.Errorf("%s: %w", socket, ErrNotRunning)
	case err != nil:
		return nil, fmt.Errorf("calling %s at %s: %w", program, socket, err)
	}
	if res.StatusCode == http.StatusOK {
		return res.Body, nil
	}
	defer res.Body.Close()
	if res.StatusCode == http.StatusServiceUnavailable || res.StatusCode == http.StatusForbidden {
		reason, _ := io.ReadAll(io.LimitReader(res.Body, maxReason))
		return nil, errors.New(strings.TrimSpace(string(reason)))
	}
	return nil, fmt.Errorf("%s at %s answered %d", program, socket, res.StatusCode)
}
