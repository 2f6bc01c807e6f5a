package lan

import (
	"net"
	"net/netip"
	"slices"
	"testing"
)

func TestOwnAddressesAreThoseThatNetlinkReports(t *testing.T) {
	interfaces, err := net.Interfaces()
	if err != nil {
		t.Fatal(err)
	}
	got, want := OwnAddresses(), 0
	for _, i := range interfaces {
		addresses, err := i.Addrs()
		if err != nil || len(addresses) == 0 || i.Flags&net.FlagUp == 0 || forGuests().MatchString(i.Name) {
			continue
		}
		if a := netip.MustParsePrefix(addresses[0].String()).Addr(); a.Is4() && a.IsGlobalUnicast() {
			if want++; !slices.Contains(got, a) {
				t.Errorf("got %v, want also %v of %s", got, a, i.Name)
			}
		}
	}
	if len(got) != want {
		t.Errorf("got %v, want %d addresses", got, want)
	}
}
