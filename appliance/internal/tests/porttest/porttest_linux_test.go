package porttest

import (
	"errors"
	"net"
	"net/netip"
	"strconv"
	"syscall"
	"testing"
)

func TestAHeldPortRefusesConnectionsAndStaysInUse(t *testing.T) {
	stopped := Listen(t)
	stopped.Close()
	for name, address := range map[string]string{"Closed": Closed(t), "Listen": stopped.Addr().String()} {
		if _, err := net.Dial("tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("%s: connecting gives %v, want a refusal", name, err)
		}
		if _, err := connect(t, net.TCPAddrFromAddrPort(netip.MustParseAddrPort(address)), listen(t)); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("%s: binding gives %v, want a port in use", name, err)
		}
	}
}

func TestAPortThatIsReservedOrInUseIsNotReserved(t *testing.T) {
	reserved, _ := strconv.Atoi(Reserved(t))
	for name, port := range map[string]int{"reserved": reserved, "in use": listen(t).Addr().(*net.TCPAddr).Port} {
		if err := reserve(port); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("%s: got %v, want a port in use", name, err)
		}
	}
}
