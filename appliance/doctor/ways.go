package doctor

import (
	"github.com/holdmail/holdmail/appliance/internal/kinds"
	"github.com/holdmail/holdmail/appliance/status"
)

// addresses checks that there is an address for senders. Address tests it.
func (f *findings) addresses(s status.Snapshot) {
	if s.Endpoint == "" {
		f.wrong(kinds.NoAddress, s.EndpointAdvice(), "the relay does not know its own address, so it cannot tell wallets where mail should be sent")
	}
}

func (f *findings) tor(t *status.Tor) {
	switch {
	case t == nil || t.Proxy == "":
	case t.ProxyProblem != "":
		f.wrong(kinds.Tor, "start Tor (sudo systemctl restart tor), or correct ARCHON_DIDCOMM_TOR_PROXY",
			"mail for onion services cannot be delivered, because Tor cannot be reached: %s", t.ProxyProblem)
	default:
		f.ok("the SOCKS port of Tor can be reached at %s", t.Proxy)
	}
}
