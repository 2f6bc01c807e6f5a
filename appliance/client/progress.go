package client

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http/httptrace"
)

// nearBuffer is the size of the send buffer towards a proxy or a relay on this machine, in bytes.
const nearBuffer = 128 << 10

type progressKey struct{}

// WithProgress returns a context in which calls report their transfers of mail: the upload of an envelope, and the answer
// to a fetch. A call runs begin, writes a copy of the bytes to the result as they move, and closes it at the end. A
// write of an upload may still follow that. size is in bytes, or -1 if it is unknown.
func WithProgress(ctx context.Context, begin func(upload bool, size int64) io.WriteCloser) context.Context {
	return context.WithValue(ctx, progressKey{}, begin)
}

// reported returns r with its bytes reported as WithProgress says. Call end when the transfer has ended.
func reported(ctx context.Context, r io.Reader, upload bool, size int64) (_ io.Reader, end func()) {
	begin, ok := ctx.Value(progressKey{}).(func(bool, int64) io.WriteCloser)
	if !ok {
		return r, func() {}
	}
	w := begin(upload, size)
	return io.TeeReader(r, w), func() { w.Close() }
}

// withSmallBuffer returns a context in which a connection to this machine gets a small send buffer. The system would
// otherwise take megabytes for Tor at once, and hide for minutes whether they move.
func withSmallBuffer(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		conn := got.Conn
		if secure, ok := conn.(*tls.Conn); ok {
			conn = secure.NetConn()
		}
		peer, _ := conn.RemoteAddr().(*net.TCPAddr)
		if buffered, ok := conn.(interface{ SetWriteBuffer(int) error }); ok && peer != nil && peer.IP.IsLoopback() {
			buffered.SetWriteBuffer(nearBuffer) // a failure leaves the large one
		}
	}})
}
