package lan

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"

	"golang.org/x/net/dns/dnsmessage"
	"golang.org/x/net/ipv4"
)

const (
	askEvery     = time.Second
	maxPacket    = 9000 // bytes (RFC 6762 §17)
	maxAddresses = 8
)

// fromNeighbours asks the computers on all networks of this one for an IPv4 address, with a one-shot query of multicast
// DNS (RFC 6762 §5.1), until one answers.
func fromNeighbours(ctx context.Context, host string) ([]netip.Addr, error) {
	name, err := dnsmessage.NewName(strings.TrimSuffix(host, ".") + ".")
	if err != nil {
		return nil, err
	}
	query := dnsmessage.Message{
		ID:        uint16(rand.Uint32()),
		Questions: []dnsmessage.Question{{Name: name, Type: dnsmessage.TypeA, Class: dnsmessage.ClassINET}},
	}
	conn, err := net.ListenUDP("udp4", nil)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	for {
		if err := askAll(conn, query); err != nil {
			return nil, err
		}
		if addresses, err := await(conn, query); !errors.Is(err, os.ErrDeadlineExceeded) {
			return addresses, err
		}
	}
}

// askAll sends a query to each network. It returns an error if it has reached none.
func askAll(conn *net.UDPConn, query dnsmessage.Message) error {
	packet, err := query.Pack()
	if err != nil {
		return err
	}
	interfaces, _ := net.Interfaces() // without any, the error follows below
	err = errors.New("no network of this computer has multicast")
	for _, i := range interfaces {
		const needed = net.FlagUp | net.FlagMulticast
		if i.Flags&needed != needed || i.Flags&net.FlagPointToPoint != 0 || ipv4.NewPacketConn(conn).SetMulticastInterface(&i) != nil {
			continue
		}
		if _, failed := conn.WriteToUDPAddrPort(packet, netip.MustParseAddrPort("224.0.0.251:5353")); failed == nil {
			err = nil
		}
	}
	return err
}

// await waits for an answer until it is time to ask again.
func await(conn *net.UDPConn, query dnsmessage.Message) ([]netip.Addr, error) {
	if err := conn.SetReadDeadline(time.Now().Add(askEvery)); err != nil {
		return nil, err
	}
	packet := make([]byte, maxPacket)
	for {
		n, err := conn.Read(packet)
		if err != nil {
			return nil, err
		}
		if addresses := readAnswer(packet[:n], query); len(addresses) > 0 {
			return addresses, nil
		}
	}
}

// readAnswer returns the addresses in an answer to the query. A neighbour cannot name this computer's loopback.
func readAnswer(packet []byte, query dnsmessage.Message) (addresses []netip.Addr) {
	var p dnsmessage.Parser
	if h, err := p.Start(packet); err != nil || !h.Response || h.ID != query.ID || p.SkipAllQuestions() != nil {
		return nil
	}
	for len(addresses) < maxAddresses {
		record, err := p.Answer()
		if err != nil {
			break
		}
		body, ok := record.Body.(*dnsmessage.AResource)
		if !ok || !strings.EqualFold(record.Header.Name.String(), query.Questions[0].Name.String()) {
			continue
		}
		if a := netip.AddrFrom4(body.A); a.IsGlobalUnicast() || a.IsLinkLocalUnicast() {
			addresses = append(addresses, a)
		}
	}
	return addresses
}
