package deliverylog

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// The socket of a process that is stopped accepts connections, and answers none.
func TestCallsEndBesideAStuckPullAndNameIt(t *testing.T) {
	t.Chdir(t.TempDir()) // the path of a socket has at most 107 bytes
	socket, err := net.Listen("unix", settings.SocketName)
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	defer func(usual time.Duration) { AnswerTimeout = usual }(AnswerTimeout)
	AnswerTimeout = 50 * time.Millisecond
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	err = Flags{State: "."}.Use(ctx, func(log Log) error {
		return Each(log.List(ctx, history.Selection{}), func(journal.Entry) error { return nil })
	})
	if err == nil || !strings.Contains(err.Error(), "is stuck") {
		t.Errorf("error %v, want one that says that pull is stuck", err)
	}
}
