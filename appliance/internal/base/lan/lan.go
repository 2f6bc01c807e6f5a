// Package lan connects to programs on the network of a home computer, and tells which hosts are on that network.
//
// It finds names that end in .local, which the resolver of a static Go program cannot. It prefers private IPv4
// addresses, because a program may take a neighbour's global IPv6 address for a stranger's address: Home Assistant
// then answers 200 and discards the event. It knows no HTTP.
package lan

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

// remember is how long the addresses of a .local name are used, unless none of them answers.
const remember = time.Minute

// known has the addresses of .local names, which the owner of the computer chooses.
var known struct {
	sync.Mutex
	names map[string]found
}

type found struct {
	addresses []netip.Addr
	at        time.Time
}

// Dial makes a TCP connection with d, whose Timeout is for finding the name and connecting, together. Its errors are of
// the type *net.OpError, with the Op "dial". If d has a Resolver, only that and the neighbours are asked for the name.
func Dial(ctx context.Context, d net.Dialer, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	host, port, _ := net.SplitHostPort(address)
	addresses, err := lookUp(ctx, d.Resolver, host, d.Timeout/2)
	if !isLocal(host) && !slices.ContainsFunc(addresses, isPrivate4) {
		return d.DialContext(ctx, network, address) // which tries IPv4 and IPv6 at the same time
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	conn, err := dialInOrder(ctx, d, network, inOrder(addresses, isLocal(host)), port)
	if err != nil {
		keep(host, nil)
	}
	return conn, err
}

func isLocal(host string) bool {
	return strings.HasSuffix(strings.TrimSuffix(strings.ToLower(host), "."), ".local")
}

func lookUp(ctx context.Context, resolver *net.Resolver, host string, timeout time.Duration) ([]netip.Addr, error) {
	if !isLocal(host) {
		return fromResolver(resolver)(ctx, host)
	}
	known.Lock()
	last := known.names[host]
	known.Unlock()
	if len(last.addresses) > 0 && time.Since(last.at) < remember {
		return last.addresses, nil
	}
	sources := []source{fromResolver(resolver), fromNeighbours}
	if resolver == nil {
		sources = append(sources, fromSystem)
	}
	addresses, err := findLocal(ctx, host, min(timeout, maxSearch), sources...)
	if slices.ContainsFunc(addresses, netip.Addr.Is4) { // otherwise the answer with one may have been lost
		keep(host, addresses)
	}
	return addresses, err
}

func keep(host string, addresses []netip.Addr) {
	known.Lock()
	defer known.Unlock()
	if known.names == nil {
		known.names = map[string]found{}
	}
	known.names[host] = found{addresses, time.Now()}
}

func isPrivate4(a netip.Addr) bool { return a.Is4() && a.IsPrivate() }

func isGlobal6(a netip.Addr) bool { return a.Is6() && a.IsGlobalUnicast() && !a.IsPrivate() }

// inOrder returns the addresses to try, the best first. A neighbour with an IPv4 address is never called at a global
// IPv6 address: it is better that a delivery waits than that it is discarded.
func inOrder(addresses []netip.Addr, neighbour bool) []netip.Addr {
	rank := func(a netip.Addr) int {
		return slices.Index([]bool{a.IsLoopback() || isPrivate4(a), a.Is4(), !isGlobal6(a), true}, true)
	}
	sorted := slices.SortedStableFunc(slices.Values(addresses), func(a, b netip.Addr) int { return rank(a) - rank(b) })
	if neighbour && slices.ContainsFunc(sorted, netip.Addr.Is4) {
		return slices.DeleteFunc(sorted, isGlobal6)
	}
	return sorted
}

// dialInOrder gives each address an equal part of the time that is left. It returns the error of the first.
func dialInOrder(ctx context.Context, d net.Dialer, network string, addresses []netip.Addr, port string) (net.Conn, error) {
	deadline, _ := ctx.Deadline()
	var failures []error
	for i, a := range addresses {
		d.Timeout = time.Until(deadline) / time.Duration(len(addresses)-i)
		conn, err := d.DialContext(ctx, network, net.JoinHostPort(a.String(), port))
		if err == nil {
			return conn, nil
		}
		failures = append(failures, err)
	}
	return nil, append(failures, errors.New("no address"))[0]
}
