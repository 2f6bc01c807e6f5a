package transport

import (
	"io"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/did"
)

func TestWhichFailuresPutARelayLast(t *testing.T) {
	routes := []did.Route{{URI: "https://pi.example/didcomm"}, {URI: "https://friend.example"}}
	for name, tt := range map[string]struct {
		err  error
		took time.Duration
		last bool
	}{
		"no answer":                      {io.EOF, 15 * time.Second, true},
		"a closed port":                  {io.EOF, time.Millisecond, false},
		"a delivery that has waited":     {&client.Error{Status: 502}, 10 * time.Second, true},
		"the proxy of a stopped relay":   {&client.Error{Status: 502}, time.Millisecond, false},
		"a slow upload that has no room": {&client.Error{Status: 429, ByRelay: true}, time.Minute, false},
		"a slow success":                 {nil, time.Minute, false},
	} {
		var s Silences
		s.Note("https://pi.example", call{err: tt.err}.result(), tt.took)
		if got := s.Order(routes); len(got) != 2 || (got[1].URI == routes[0].URI) != tt.last {
			t.Errorf("%s: the order is %v, want the first relay last: %v", name, got, tt.last)
		}
		s.Note("https://pi.example", nil, 0)
		if got := s.Order(routes); got[0].URI != routes[0].URI {
			t.Errorf("%s: after a success the order is %v, want %v", name, got, routes)
		}
	}
}
