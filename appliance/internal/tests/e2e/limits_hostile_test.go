//go:build slow

package e2e

import (
	"bytes"
	"crypto/tls"
	"net"
	"slices"
	"strings"
	"testing"
	"time"
)

// attacks returns everything that hostile clients send without being a valid request.
func attacks() []attack {
	streams := func(n, headers int, value string) (opening, more []byte) {
		opening = preface()
		for i := range n {
			opening = append(opening, depositFrame(2*i+1, tinyHeaders(headers), value)...)
			more = append(more, frame(frameData, 0, 2*i+1, []byte("{"))...)
		}
		return opening, more
	}
	manyHeaders, body := streams(32, 900, "")
	bareStreams, _ := streams(32, 0, "")
	fewStreams, fewBodies := streams(8, 60, strings.Repeat("v", 100))
	trailers := preface()
	for i := range 8 {
		trailers = append(trailers, depositFrame(2*i+1, []string{"trailer"}, strings.Join(tinyHeaders(4000), ","))...)
	}
	head := "POST /api/v1/messages HTTP/1.1\r\nHost: relay.example\r\nContent-Type: " + packedType + "\r\n"
	lines := strings.Join(tinyHeaders(7000), ":\n") + ":\n"
	fewLines := strings.Join(tinyHeaders(90), ": "+strings.Repeat("v", 100)+"\r\n") + ": v\r\n"
	chunked := "Transfer-Encoding: chunked\r\n\r\n"
	var tiny []byte
	for _, name := range tinyHeaders(900) {
		tiny = append(tiny, field(name, "")...)
	}
	return []attack{
		{name: "HTTP/2, many headers", protocol: "h2", opening: manyHeaders, more: body, interval: time.Second},
		{name: "HTTP/2, streams", protocol: "h2", opening: bareStreams, more: body, interval: time.Second},
		{name: "HTTP/2, allowed headers", protocol: "h2", opening: fewStreams, more: fewBodies, interval: time.Second},
		{name: "HTTP/2, unfinished headers", protocol: "h2", opening: append(preface(), frame(frameHeaders, 0, 1, tiny)...),
			more: frame(frameContinuation, 0, 1, field("zz", "")), interval: time.Second},
		{name: "HTTP/2, PING without reading", protocol: "h2", opening: preface(), deaf: true,
			more: bytes.Repeat(frame(framePing, 0, 0, make([]byte, 8)), 1000)},
		{name: "HTTP/2, SETTINGS without reading", protocol: "h2", opening: preface(), deaf: true,
			more: bytes.Repeat(frame(frameSettings, 0, 0, nil), 1000)},
		{name: "HTTP/2, DATA on a closed stream", protocol: "h2", deaf: true,
			opening: slices.Concat(preface(), depositFrame(1, nil, ""), frame(frameReset, 0, 1, make([]byte, 4))),
			more:    bytes.Repeat(frame(frameData, 0, 1, nil), 1000)},
		{name: "HTTP/2, announced trailers", protocol: "h2", opening: trailers, more: body, interval: time.Second, deaf: true},
		{name: "HTTP/1, many headers", protocol: "http/1.1", opening: []byte(head + lines + chunked), more: []byte("1\r\n{\r\n"), interval: time.Second},
		{name: "HTTP/1, unfinished headers", protocol: "http/1.1", opening: []byte(head + lines), more: []byte("zzzz:\n"), interval: time.Second},
		{name: "HTTP/1, allowed headers", protocol: "http/1.1", opening: []byte(head + fewLines + chunked), more: []byte("1\r\n{\r\n"), interval: time.Second},
		{name: "HTTP/1, headers only", protocol: "http/1.1", opening: []byte(head + "Content-Length: 4000000\r\n\r\n"), interval: time.Second},
		{name: "HTTP/1, standing bodies", protocol: "http/1.1", interval: time.Second,
			opening: []byte(head + "Content-Length: 60000\r\n\r\n" + strings.Repeat(" ", 55000))},
		{name: "HTTP/1, announced trailers", protocol: "http/1.1", opening: []byte(head + "Trailer: " + strings.Join(tinyHeaders(4700), ",") + "\r\n" + chunked), more: []byte("1\r\n{\r\n"), interval: time.Second},
		{name: "HTTP/1, answers not read", protocol: "http/1.1", deaf: true, interval: 10 * time.Millisecond,
			more: []byte(strings.Repeat("GET /api/v1/challenge HTTP/1.1\r\nHost: relay.example\r\n\r\n", 20))},
		{name: "TLS, half a handshake", opening: clientHello(), interval: time.Second},
		{name: "TLS, nothing", interval: time.Second},
	}
}

// clientHello returns the first message of a TLS client.
func clientHello() []byte {
	client, server := net.Pipe()
	defer server.Close()
	go func() {
		_ = tls.Client(client, &tls.Config{ServerName: "relay.example"}).Handshake()
	}()
	hello := make([]byte, 4096)
	n, err := server.Read(hello)
	if err != nil {
		panic(err)
	}
	return hello[:n]
}

// TestHostileClients has eight sources try the attacks that took most memory, and then all attacks at
// the same time. The slow tests try each with as many connections as the relay accepts.
func TestHostileClients(t *testing.T) {
	t.Parallel()
	all := attacks()
	for _, tt := range []struct {
		name        string
		attacks     []attack
		connections int   // of each source
		most        int64 // bytes of memory
	}{
		{"tiny headers by HTTP/2", named(all, "HTTP/2, many headers"), 16, 80 << 20},
		{"tiny headers by HTTP/1", named(all, "HTTP/1, unfinished headers"), 64, 40 << 20},
		{"all", all, 64, floodMemory},
	} {
		t.Run(tt.name, func(t *testing.T) {
			newAttacked(t, tt.attacks[0].protocol != "http/1.1").withstand(t, tt.attacks, tt.connections, 4*time.Second, tt.most)
		})
	}
}

// named returns the attack with that name.
func named(all []attack, name string) []attack {
	i := slices.IndexFunc(all, func(a attack) bool { return a.name == name })
	return all[i : i+1]
}
