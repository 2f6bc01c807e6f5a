//go:build slow && linux

package doctor_test

import (
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"
)

// It needs IPv6, which a container may lack.
func TestAServerOnTheOtherLoopbackAddressIsNamed(t *testing.T) {
	closed, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0) // it holds its port, and does not listen
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(closed)
	if err := syscall.Bind(closed, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		t.Fatal(err)
	}
	address, err := syscall.Getsockname(closed)
	if err != nil {
		t.Fatal(err)
	}
	port, h := address.(*syscall.SockaddrInet4).Port, newHome(t)
	h.program = fmt.Sprintf("http://127.0.0.1:%d/a", port)
	if found := fmt.Sprint(h.check(t)); strings.Contains(found, "[::1]") {
		t.Errorf("got %s, want no other address", found)
	}
	server, err := net.Listen("tcp", fmt.Sprint("[::1]:", port))
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	wantOnly(t, h.check(t), "no program listens at 127.0.0.1", fmt.Sprint("http://[::1]:", port))
}
