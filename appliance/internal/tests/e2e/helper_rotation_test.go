//go:build slow

package e2e

import (
	"testing"
)

// rotation is a client that sends each request to the next relay, as a load balancer does.
type rotation struct {
	mailCalls
	connections []*connection // one to each relay
	next        int
}

// rotations returns n clients of the relays.
func rotations(t testing.TB, n int, relays ...*relay) []*rotation {
	t.Helper()
	all := make([]*rotation, n)
	for i := range all {
		all[i] = &rotation{next: i}
		all[i].mailCalls = mailCalls{all[i]}
		for _, r := range relays {
			all[i].connections = append(all[i].connections, r.connections(t, 1)...)
		}
	}
	return all
}

func (r *rotation) call(method, path, contentType string, body []byte) ([]byte, error) {
	r.next++
	return r.connections[r.next%len(r.connections)].call(method, path, contentType, body)
}
