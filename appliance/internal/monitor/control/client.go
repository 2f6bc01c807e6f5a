package control

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/status"
)

// ErrNotRunning means that no relay listens on a socket.
var ErrNotRunning = localserver.ErrNotRunning

const maxAnswer = 1 << 20 // size limit of an answer, in bytes

// Status asks the relay at a socket for its figures. The error is ErrNotRunning if there is no relay, and
// fs.ErrPermission if this user may not open the socket.
func Status(ctx context.Context, socket string) (s status.Snapshot, err error) {
	err = call(ctx, socket, http.MethodGet, statusPath, &s)
	return s, err
}

// Examine is like Status, and makes the relay test its store first. For root and the user of the relay, the problems name
// their owners. An older relay does neither.
func Examine(ctx context.Context, socket string) (s status.Snapshot, err error) {
	err = call(ctx, socket, http.MethodGet, statusPath+"?examine", &s)
	return s, err
}

// InForce asks the relay at a socket for its settings. It returns the same errors as Status.
func InForce(ctx context.Context, socket string) (s Settings, err error) {
	err = call(ctx, socket, http.MethodGet, settingsPath, &s)
	return s, err
}

// NewLink asks the relay at a socket for a link to its status page. It returns the same errors as Status, and
// the reason if the relay cannot open the page.
func NewLink(ctx context.Context, socket string) (l Link, err error) {
	err = call(ctx, socket, http.MethodPost, linkPath, &l)
	return l, err
}

// call decodes the answer of the relay at a socket into answer.
func call(ctx context.Context, socket, method, path string, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, localserver.AnswerTimeout)
	defer cancel()
	body, err := ask(ctx, socket, method, path)
	if err != nil {
		return err
	}
	defer body.Close()
	if err := json.NewDecoder(io.LimitReader(body, maxAnswer)).Decode(answer); err != nil {
		return fmt.Errorf("reading the answer of the relay at %s: %w", socket, err)
	}
	return nil
}

// ask returns the answer of the relay at a socket, which the caller closes. The error is the relay's reason
// if it refuses.
func ask(ctx context.Context, socket, method, path string) (answer io.ReadCloser, err error) {
	return localserver.Ask(ctx, "the relay", socket, method, path, nil)
}
