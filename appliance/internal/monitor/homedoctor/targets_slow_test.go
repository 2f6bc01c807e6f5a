//go:build slow && linux

package homedoctor_test

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/doctortest"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// It needs IPv6, which a container may lack.
func TestAServerOnTheOtherLoopbackAddressIsNamed(t *testing.T) {
	port, h := porttest.ClosedIPv4Port(t, "127.0.0.1"), newHome(t)
	h.program = fmt.Sprintf("http://127.0.0.1:%d/a", port)
	if found := fmt.Sprint(h.check(t)); strings.Contains(found, "[::1]") {
		t.Errorf("got %s, want no other address", found)
	}
	server, err := net.Listen("tcp", fmt.Sprint("[::1]:", port))
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	doctortest.WantOnly(t, h.check(t), "no program listens at 127.0.0.1", fmt.Sprint("http://[::1]:", port))
}
