package hookcmd

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
)

// These two commands ask pull without deliverylog.Flags.Use.
func TestFollowAndTestNameAStuckPull(t *testing.T) {
	t.Chdir(t.TempDir()) // the path of a socket has at most 107 bytes
	socket, err := net.Listen("unix", settings.SocketName)
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	defer func(usual time.Duration) { deliverylog.AnswerTimeout = usual }(deliverylog.AnswerTimeout)
	deliverylog.AnswerTimeout = 50 * time.Millisecond
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	var log hookLog
	var test hookTest
	log.State, test.State = ".", "."
	for name, err := range map[string]error{
		"hook log --follow": log.follow(ctx, history.Selection{}),
		"hook test":         test.prepare(ctx, history.Client{Socket: settings.SocketName}),
	} {
		if err == nil || !strings.Contains(err.Error(), "is stuck") {
			t.Errorf("%s: error %v, want one that says that pull is stuck", name, err)
		}
	}
}
