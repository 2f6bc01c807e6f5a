package redis

import (
	"errors"
	"fmt"
	"io"
	"net"
	"testing"

	"github.com/gomodule/redigo/redis"
)

func TestAServerThatDiesDuringItsInspectionDoesNotCountAsLessDurable(t *testing.T) {
	const info = "role:master\r\naof_enabled:1\r\n"
	near, far := net.Pipe()
	defer near.Close()
	go func() {
		defer far.Close()
		command := make([]byte, 100)
		far.Read(command)
		fmt.Fprintf(far, "$%d\r\n%s\r\n", len(info), info)
		far.Read(command)
	}()
	found, err := inspect(redis.NewConn(near, 0, 0))
	if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %q, %v; want the error of the connection", found.durability, err)
	}
}
