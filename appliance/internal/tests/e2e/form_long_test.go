//go:build long

package e2e

import "testing"

// Firefox treats an onion address as Tor Browser does. The parts exceed Tor's budget, so the page must pause.
func TestTheFormSendsPartsThroughTor(t *testing.T) {
	t.Parallel()
	m := startTorMailbox(t, append(roomOfTheGuide(), "HOLDMAIL_RATE_LIMIT=on", "HOLDMAIL_ONION_DEPOSIT_GLOBAL_BYTES=12mb")...)
	m.awaitFrom(t, m.tor.Socks)
	ann, scan := newPenPal(t, "ARCHON_DIDCOMM_TOR_PROXY="+m.tor.Socks).at(t, m.tor.url()), noiseOf(8_000_000)
	m.stop(t)
	m.Env = append(m.Env, "HOLDMAIL_MAILBOXES="+string(ann.DID))
	m.start(t)

	b := openTab(t, []string{"env", "SOCKS=" + m.tor.Socks}, "firefox-esr", "dom.securecontext.allowlist_onions")
	b.write(t, ann.link(t), "the scan", savedAs(t, "scan.pdf", scan))
	b.click(t, "#send", "Sent")
	ann.readsFiles(t, "the scan", scan)
}
