package home

import (
	"testing"
)

func TestUnderTorsocksTheRelayIsCalledThroughItsProxy(t *testing.T) {
	t.Setenv("LD_PRELOAD", "libtorsocks.so")
	t.Setenv("TORSOCKS_TOR_ADDRESS", "127.0.0.1")
	t.Setenv("TORSOCKS_TOR_PORT", "1")
	if got, want := (Flags{}).SocksProxy(), "127.0.0.1:1"; got != want {
		t.Errorf("the proxy is %q, want %q", got, want)
	}
}
