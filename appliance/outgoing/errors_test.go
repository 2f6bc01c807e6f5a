package outgoing

import (
	"net"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

func TestTheErrorsOfThisSystemAreRecognised(t *testing.T) {
	l := porttest.Listen(t)
	defer l.Close()
	conn, err := Dialer{}.DialContext(t.Context(), "tcp", l.Addr().String())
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
	if _, err := conn.Read([]byte{0}); !IsReset(err) || IsRefused(err) || IsOffline(err) {
		t.Errorf("a connection that was reset gives %v, which is not recognised as that alone", err)
	}
	l.Close()
	if _, err := (Dialer{}).DialContext(t.Context(), "tcp", l.Addr().String()); !IsRefused(err) || IsReset(err) || IsOffline(err) {
		t.Errorf("a closed port gives %v, which is not recognised as that alone", err)
	}
}
