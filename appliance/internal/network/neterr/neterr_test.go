package neterr

import (
	"errors"
	"io"
	"net"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/outgoing"
)

func TestTheErrorsOfThisSystemAreRecognised(t *testing.T) {
	l := porttest.Listen(t)
	defer l.Close()
	err := readAfterReset(t, l)
	// Wine sometimes reports a reset as the end of the stream, which has no error number to check.
	for tries := 1; errors.Is(err, io.EOF) && tries < 20; tries++ {
		err = readAfterReset(t, l)
	}
	if !IsReset(err) || IsRefused(err) || IsOffline(err) {
		t.Errorf("a connection that was reset gives %v, which is not recognised as that alone", err)
	}
	l.Close()
	if _, err := (outgoing.Dialer{}).DialContext(t.Context(), "tcp", l.Addr().String()); !IsRefused(err) || IsReset(err) || IsOffline(err) {
		t.Errorf("a closed port gives %v, which is not recognised as that alone", err)
	}
}

// readAfterReset returns the error of a read from a new connection that the listener's side has reset.
func readAfterReset(t *testing.T, l net.Listener) error {
	t.Helper()
	conn, err := outgoing.Dialer{}.DialContext(t.Context(), "tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	other, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	other.(*net.TCPConn).SetLinger(0) // which makes Close send a reset
	other.Close()
	_, err = conn.Read([]byte{0})
	return err
}
