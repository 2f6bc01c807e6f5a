//go:build long

package e2e

import (
	"math/rand/v2"
	"testing"
)

// TestWebhooksSurviveKillsOfSeveralRelays is TestWebhooksSurviveKills with three relays behind a load balancer.
func TestWebhooksSurviveKillsOfSeveralRelays(t *testing.T) {
	t.Parallel()
	h := newHomeComputer(t)
	c := startCluster(t, "nginx", h.relay.Env[len(h.relay.Env)-1], // the setup code
		"HOLDMAIL_HOOK_MAX_DELIVERIES=6000", "HOLDMAIL_HOOK_ADDRESS_DELIVERIES=6000", "HOLDMAIL_HOOK_ADDRESS_BYTES=33554432")
	hooks := map[string]string{}
	for _, scheme := range schemes() {
		hooks[scheme] = h.addHook(t, scheme)
	}
	c.serve(t, h, hooks["line"])
	k := &killer{home: h, victims: c.relays, rnd: rand.New(rand.NewPCG(seed(), 0)), held: map[string]bool{}}
	k.besiegeTwice(t, hooks)
}
