package relaycli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
)

// RelaySocket has the flags that say which relay on this machine a command talks to.
type RelaySocket struct {
	Socket string `placeholder:"FILE" help:"Control socket of the relay, if this machine has several; the default is your user's relay if it is running, or else the machine's service."`
	ServiceSettings
}

// Sockets returns where the relay may listen: the socket that --socket names, or else the sockets of
// this user's relay and of the service.
func (s RelaySocket) Sockets() []string {
	if s.Socket != "" {
		return []string{s.Socket}
	}
	return s.Candidates().Sockets()
}

// ErrNoRelay means that no relay is running on this machine.
var ErrNoRelay = errors.New("no relay is running")

// AskRelay returns the answer of the first relay that is running. The error says what to do.
func AskRelay[T any](ctx context.Context, sockets []string, call func(ctx context.Context, socket string) (T, error)) (answer T, err error) {
	var denied error
	for _, socket := range sockets {
		answer, err := call(ctx, socket)
		switch {
		case errors.Is(err, fs.ErrPermission):
			denied = fmt.Errorf("the relay at %s belongs to another user: run this as root (sudo), or see HOLDMAIL_CONTROL_GROUP", socket)
		case !errors.Is(err, control.ErrNotRunning):
			return answer, err
		}
	}
	if denied != nil {
		return answer, denied
	}
	if len(sockets) == 0 {
		return answer, errors.New("the relay has no control socket, because HOLDMAIL_CONTROL is off")
	}
	start := "systemctl start holdmail, or holdmail serve"
	if how := installed.How(); how != "" {
		start = how.Service("start")
	}
	return answer, fmt.Errorf("%w at %s: start it (%s), or name another relay's socket with --socket", ErrNoRelay, strings.Join(sockets, " or "), start)
}
