//go:build slow

package e2e

import (
	"context"
	"crypto/tls"
	encoding "encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
)

// attack is one way to make the relay hold memory. Each of its connections sends the opening at
// once, and then more in every interval, until the relay closes it. Then it begins anew.
type attack struct {
	name     string
	protocol string // "h2" or "http/1.1"; "" sends bytes that are no TLS records to a relay with TLS
	opening  []byte
	more     []byte
	interval time.Duration
	deaf     bool // reads no answers
}

// attacked is a relay with default settings that attackers with public addresses can reach.
type attacked struct {
	*relay
	network network
	at      string // address and port of the relay

	dialing chan struct{} // limits the threads that enter the namespace
	opened  atomic.Int64  // connections of the attackers
	sent    atomic.Int64  // bytes
}

const (
	floodMemory  = 128 << 20 // bytes that the relay stays below during every attack
	maxAttackers = 8         // sources that attack together
)

func newAttacked(t testing.TB, secure bool, env ...string) *attacked {
	t.Helper()
	s := &attacked{network: newNetwork(t), dialing: make(chan struct{}, 8)}
	address(t, s.network.relay, "203.0.113.1/24")
	for i := range maxAttackers + 1 {
		address(t, s.network.clients, attacker(i)+"/24")
	}
	s.relay = newRelay(t, append([]string{"ARCHON_BIND_ADDRESS=203.0.113.1", "HOLDMAIL_RATE_LIMIT=on"}, env...)...)
	s.Run = []string{"ip", "netns", "exec", s.network.relay, binary}
	if secure {
		ca := newCertificateAuthority(t)
		p := ca.issue(t, "relay.example")
		s.Env = append(s.Env, "HOLDMAIL_TLS_CERT="+p.Chain, "HOLDMAIL_TLS_KEY="+p.Key)
		s.overTLS(ca.pool(), "relay.example")
	}
	scheme, port, _ := strings.Cut(s.URL, "://127.0.0.1")
	s.at = "203.0.113.1" + port
	s.URL, s.client = scheme+"://"+s.at, s.network.client(attacker(maxAttackers))
	s.client.Transport.(*http.Transport).TLSClientConfig = s.trust
	s.start(t)
	return s
}

// attacker returns the address of an attacker. The honest client has the last one.
func attacker(i int) string { return fmt.Sprintf("203.0.113.%d", 10+i) }

// attackFrom has each source keep the given number of connections open until ctx ends. They take
// turns with the attacks.
func (s *attacked) attackFrom(ctx context.Context, attacks []attack, sources, connections int) {
	var g sync.WaitGroup
	defer g.Wait()
	for i := range sources * connections {
		g.Go(func() {
			for ctx.Err() == nil {
				s.attackOnce(ctx, attacks[i/sources%len(attacks)], attacker(i%sources))
				times.Sleep(ctx, time.Second/2)
			}
		})
	}
}

// attackOnce opens one connection and sends what a says until the relay closes it.
func (s *attacked) attackOnce(ctx context.Context, a attack, from string) {
	conn, err := s.connect(ctx, a, from)
	if err != nil {
		return
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	s.opened.Add(1)
	ended := make(chan struct{})
	if !a.deaf {
		go func() {
			defer close(ended)
			defer conn.Close()
			for buffer := make([]byte, 512); ; {
				if _, err := conn.Read(buffer); err != nil {
					return
				}
			}
		}()
	}
	for next := a.opening; ; next = a.more {
		n, err := conn.Write(next)
		s.sent.Add(int64(n))
		if err != nil {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-ended:
			return
		case <-time.After(a.interval):
		}
	}
}

// connect opens a connection, with TLS if the relay has it.
func (s *attacked) connect(ctx context.Context, a attack, from string) (net.Conn, error) {
	s.dialing <- struct{}{}
	conn, err := s.network.dial(ctx, from, s.at)
	<-s.dialing
	if err != nil || a.protocol == "" || s.trust == nil {
		return conn, err
	}
	config := s.trust.Clone()
	config.NextProtos = []string{a.protocol}
	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return secure, nil
}

// visits are the calls of an honest client during an attack.
type visits struct {
	took    []time.Duration
	refused int // answers 429 and 503
	failed  int // no answer
	last    error
}

// visit deposits and fetches until ctx ends, and at least once.
func (s *attacked) visit(ctx context.Context, t testing.TB) (v visits) {
	w := newWallet(t)
	count := func(call func() error) {
		began := time.Now()
		err := call()
		v.took = append(v.took, time.Since(began))
		if no := (*refusal)(nil); errors.As(err, &no) {
			v.refused, v.last = v.refused+1, err
		} else if err != nil {
			v.failed, v.last = v.failed+1, err
		}
	}
	for n := 0; n == 0 || ctx.Err() == nil; n++ {
		challenge := ""
		count(func() error { _, err := s.deposit(envelope(1<<10, fmt.Sprint(n), w)); return err })
		count(func() (err error) { challenge, err = s.challenge(); return err })
		if challenge != "" {
			count(func() error { _, err := s.fetchWith(w, challenge); return err })
		}
		times.Sleep(ctx, 300*time.Millisecond)
	}
	slices.Sort(v.took)
	return v
}

// withstand has hostile clients attack for a while, and an honest client call the relay. The relay
// must hold at most the given number of bytes and answer the honest client.
func (s *attacked) withstand(t *testing.T, attacks []attack, connections int, d time.Duration, most int64) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	var honest visits
	peak := peakDuring(t, s.relay, func() {
		var g sync.WaitGroup
		defer g.Wait()
		g.Go(func() { s.attackFrom(ctx, attacks, maxAttackers, connections) })
		g.Go(func() { honest = s.visit(ctx, t) })
	})
	t.Logf("peak %3.0f MiB, %4.0f MB sent on %5d connections; honest client: %v", mebibytes(peak), float64(s.sent.Load())/1e6, s.opened.Load(), honest)
	select {
	case <-s.exited:
		t.Fatalf("holdmail ended: %v\n%s", s.cmd.ProcessState, s.log)
	default:
	}
	if peak > most {
		t.Errorf("anonymous memory rose to %.0f MiB, want at most %.0f", mebibytes(peak), mebibytes(most))
	}
	if bad := honest.refused + honest.failed; bad > len(honest.took)/10 {
		t.Errorf("%d of %d honest calls had no success, the last: %v", bad, len(honest.took), honest.last)
	}
}

func (v visits) p99() time.Duration { return v.took[len(v.took)*99/100] }

func (v visits) String() string {
	return fmt.Sprintf("%d calls, %d refused, %d failed, p50 %v, p99 %v", len(v.took), v.refused, v.failed,
		v.took[len(v.took)/2].Round(time.Millisecond), v.p99().Round(time.Millisecond))
}

// tinyHeaders returns n different header names of two or three letters, at most 18,252.
func tinyHeaders(n int) (names []string) {
	for i := range n {
		name := []byte{'a' + byte(i%26), 'a' + byte(i/26%26)}
		if more := i / (26 * 26); more > 0 {
			name = append(name, 'a'+byte(more-1))
		}
		names = append(names, string(name))
	}
	return names
}

// Types and flags of HTTP/2 frames (RFC 9113 §6).
const (
	frameData         = 0x0
	frameHeaders      = 0x1
	frameReset        = 0x3
	frameSettings     = 0x4
	framePing         = 0x6
	frameContinuation = 0x9

	flagEndHeaders = 0x4
)

// frame returns an HTTP/2 frame.
func frame(kind, flags byte, stream int, payload []byte) []byte {
	head := encoding.BigEndian.AppendUint32(nil, uint32(len(payload))<<8|uint32(kind))
	return append(encoding.BigEndian.AppendUint32(append(head, flags), uint32(stream)), payload...)
}

// preface is what an HTTP/2 client sends first.
func preface() []byte {
	return append([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), frame(frameSettings, 0, 0, nil)...)
}

// field returns a header as an HPACK literal without an index (RFC 7541 §6.2.2).
func field(name, value string) []byte {
	return slices.Concat([]byte{0}, length(name), []byte(name), length(value), []byte(value))
}

// length returns the length of a string as an HPACK integer (RFC 7541 §5.1).
func length(s string) []byte {
	const prefix = 1<<7 - 1
	if len(s) < prefix {
		return []byte{byte(len(s))}
	}
	return encoding.AppendUvarint([]byte{prefix}, uint64(len(s)-prefix))
}

// depositFrame opens a stream with a deposit whose body does not end. All headers have the same value.
func depositFrame(stream int, headers []string, value string) []byte {
	block := slices.Concat(field(":method", "POST"), field(":scheme", "https"), field(":authority", "relay.example"),
		field(":path", "/api/v1/messages"), field("content-type", packedType))
	for _, name := range headers {
		block = append(block, field(name, value)...)
	}
	return frame(frameHeaders, flagEndHeaders, stream, block)
}
