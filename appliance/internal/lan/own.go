package lan

import (
	"net/netip"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/internal/lazy"
)

// forGuests matches the interfaces that lead only to containers and virtual machines.
var forGuests = lazy.Regexp(`^(docker|br-|veth|virbr|podman|cni|lx[cd]br)`)

// OwnAddresses returns the IPv4 addresses at which other machines may reach this one, or none if it cannot tell.
// net.InterfaceAddrs needs a netlink socket, which the relay's service may not open.
func OwnAddresses() (all []netip.Addr) {
	table, err := os.ReadFile("/proc/self/net/dev")
	if err != nil {
		return nil
	}
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer unix.Close(socket)
	for line := range strings.Lines(string(table)) {
		name, _, isInterface := strings.Cut(strings.TrimSpace(line), ":")
		if !isInterface || forGuests().MatchString(name) {
			continue
		}
		if a := addressOf(socket, name); a.IsGlobalUnicast() {
			all = append(all, a)
		}
	}
	return all
}

// addressOf returns the address of an interface that is up, or the zero value.
func addressOf(socket int, name string) netip.Addr {
	r, err := unix.NewIfreq(name)
	if err != nil || unix.IoctlIfreq(socket, unix.SIOCGIFFLAGS, r) != nil || r.Uint16()&unix.IFF_UP == 0 ||
		unix.IoctlIfreq(socket, unix.SIOCGIFADDR, r) != nil {
		return netip.Addr{}
	}
	ip, _ := r.Inet4Addr() // nil after an error
	a, _ := netip.AddrFromSlice(ip)
	return a
}
