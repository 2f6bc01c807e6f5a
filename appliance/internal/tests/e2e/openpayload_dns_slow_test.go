//go:build slow

package e2e

import (
	"testing"
	"time"
)

func TestDNSPersonaOnRelaysThatShareRedis(t *testing.T) {
	t.Parallel()
	dns := startTXTServer(t)
	relays := startSharing(t, 2, withOpenPayload, dns.setting())
	checkDNSPersonas(t, dns, relays[0], relays[1])
}

func TestDNSPersonaThatHasExpiredIsNotActive(t *testing.T) {
	t.Parallel()
	dns := startTXTServer(t)
	r, clock := newBoard(t, withOpenPayload, dns.setting())
	r.start(t)
	ann := withCacheAt(t, r)
	c := ann.claimDomain(t, r, "register_persona")
	dns.publish(c.Record, c.Value)
	want := c.submit(t, r)
	renewal := ann.claimDomain(t, r, "renew_persona")

	clock.pass(t, 366*24*time.Hour)
	want.Active = false
	r.wantDNSPersona(t, want)
	wantCode(t, r.relayEnvelope(t, ann.envelope(1, extra{"to": ann.DID + "@" + dnsPersona})), 422, "persona_not_active")
	wantCode(t, renewal.verify(t, r), 410, "challenge_expired")
}
