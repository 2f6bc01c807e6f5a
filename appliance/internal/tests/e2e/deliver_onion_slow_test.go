//go:build slow

package e2e

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// A client that names a Redis server as the endpoint cannot make it run a command.
func TestDeliverSendsNoCommandToRedis(t *testing.T) {
	t.Parallel()
	port := porttest.Reserved(t)
	redis := exec.CommandContext(t.Context(), program(t, "redis-server"), "--port", port, "--bind", "127.0.0.1", "--save", "", "--appendonly", "no")
	redis.Dir = t.TempDir()
	redis.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // also ends it when the tests time out
	if err := redis.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { redis.Process.Kill(); redis.Wait() })
	var conn net.Conn
	eventually(t, time.Minute, func() (ok bool, reason string) {
		var err error
		conn, err = net.Dial("tcp", "127.0.0.1:"+port)
		return err == nil, "redis does not listen"
	})
	defer conn.Close()

	near := startRelay(t, atHome)
	ann := newWallet(t)
	packed := fmt.Appendf(nil, "\r\n%s\r\n", envelope(700, "SET owned yes", ann))
	wantRefusal(t, near.deliver(t, ann, "https://127.0.0.1:"+port+"/SET", packed), http.StatusBadGateway)
	wantRefusal(t, near.deliver(t, ann, "http://127.0.0.1:"+port, packed), http.StatusBadRequest)

	if err := conn.SetDeadline(time.Now().Add(10 * time.Second)); err != nil {
		t.Fatal(err)
	}
	io.WriteString(conn, "INFO stats\r\nQUIT\r\n")
	stats, err := io.ReadAll(conn)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"total_connections_received:2\r\n", "total_commands_processed:0\r\n"} {
		if !strings.Contains(string(stats), want) {
			t.Errorf("redis has no %q:\n%s", want, stats)
		}
	}
}
