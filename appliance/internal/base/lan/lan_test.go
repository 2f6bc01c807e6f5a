package lan

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

func addresses(list string) (all []netip.Addr) {
	for text := range strings.FieldsSeq(list) {
		all = append(all, netip.MustParseAddr(text))
	}
	return all
}

func TestPrivateIPv4ComesFirst(t *testing.T) {
	for _, tt := range []struct {
		found     string
		neighbour bool
		want      string
	}{
		{"2001:db8::1 fd00::1 203.0.113.1 192.168.1.2", true, "[192.168.1.2 203.0.113.1 fd00::1]"},
		{"2001:db8::1 10.0.0.2", false, "[10.0.0.2 2001:db8::1]"},
		{"2001:db8::1 fd00::1", true, "[fd00::1 2001:db8::1]"},
	} {
		if got := fmt.Sprint(inOrder(addresses(tt.found), tt.neighbour)); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.found, got, tt.want)
		}
	}
}

func TestSearchWaitsOnlyForAnIPv4Address(t *testing.T) {
	after := func(d time.Duration, list string) source {
		return func(ctx context.Context, _ string) ([]netip.Addr, error) {
			select {
			case <-time.After(d):
				return addresses(list), nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
	}
	for want, sources := range map[string][]source{
		"[2001:db8::1 10.0.0.2] false 1s": {after(0, "2001:db8::1"), after(time.Second, "10.0.0.2"), after(time.Hour, "")},
		"[2001:db8::1] false 3s":          {after(0, "2001:db8::1"), after(time.Hour, "10.0.0.2")},
		"[] true 0s":                      {after(0, "")},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			found, err := findLocal(t.Context(), "a.local", maxSearch, sources...)
			if got := fmt.Sprint(found, err != nil, time.Since(began)); got != want {
				t.Errorf("%s, want %s", got, want)
			}
		})
	}
}

func TestAddressThatFailsIsForgotten(t *testing.T) {
	l := porttest.Listen(t)
	_, port, _ := net.SplitHostPort(l.Addr().String())
	d := net.Dialer{Timeout: time.Minute}
	keep("home.local", addresses("::1 127.0.0.1")) // the first address fails at once
	conn, err := Dial(t.Context(), d, "tcp", "home.local:"+port)
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	l.Close()
	_, err = Dial(t.Context(), d, "tcp", "home.local:"+port)
	if failed, ok := errors.AsType[*net.OpError](err); !ok || failed.Op != "dial" || len(known.names["home.local"].addresses) > 0 {
		t.Errorf("%v, and %v is known; want an error of dialling, and no address", err, known.names)
	}
}

func FuzzAnswer(f *testing.F) {
	name := dnsmessage.MustNewName("home.local.")
	query := dnsmessage.Message{ID: 7, Questions: []dnsmessage.Question{{Name: name, Type: dnsmessage.TypeA, Class: dnsmessage.ClassINET}}}
	record := func(name string, a ...byte) dnsmessage.Resource {
		return dnsmessage.Resource{Header: dnsmessage.ResourceHeader{Name: dnsmessage.MustNewName(name)}, Body: &dnsmessage.AResource{A: [4]byte(a)}}
	}
	answer := query
	answer.Response = true
	answer.Answers = []dnsmessage.Resource{record("other.local.", 10, 0, 0, 1), record("home.local.", 127, 0, 0, 1), record("Home.local.", 10, 0, 0, 2)}
	packet, err := answer.Pack()
	if got := fmt.Sprint(readAnswer(packet, query)); err != nil || got != "[10.0.0.2]" {
		f.Fatalf("read %s, %v; want 10.0.0.2", got, err)
	}
	f.Add(packet)
	f.Fuzz(func(t *testing.T, packet []byte) {
		for i, a := range readAnswer(packet, query) {
			if i >= maxAddresses || a.IsLoopback() || a.IsUnspecified() {
				t.Errorf("address %d is %v", i, a)
			}
		}
	})
}
