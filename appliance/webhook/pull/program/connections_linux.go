package program

import (
	"crypto/tls"
	"net"

	"golang.org/x/sys/unix"
)

// acknowledgeNow sends the delayed acknowledgement of TCP. Many small servers hold back the body of a response until its
// head is acknowledged, which would cost each request on a reused connection 40 ms.
func acknowledgeNow(conn net.Conn) {
	if secured, ok := conn.(*tls.Conn); ok {
		conn = secured.NetConn()
	}
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK, 1) }) // a failure costs only time
	}
}
