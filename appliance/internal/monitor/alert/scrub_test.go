package alert

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/monitor/push"
)

func TestTextsLoseTheirSecretsAndNothingElse(t *testing.T) {
	const onion = "http://2gzyxa5ihm7nsggfxnu52rck2vv4rvmdlkiu3zzui5du4xyclen53wid.onion/didcomm"
	s := newScrubber("https://ntfy.example/pi-Hq3xTz81", "https://kuma.example/api/push/x?token=Zk29aaQ1")
	for text, want := range map[string]string{
		"mail for did:key:z6Mkabc, and did:web:a.example:ann.": "mail for (a DID), and (a DID).",
		"GET /1.0/did%3Acid%3Abagaa failed":                    "GET /1.0/(a DID) failed",
		"POST /hooks/short: refused":                           "POST /hooks/...: refused",
		"at https://relay.example/hooks/abc?x=1, twice":        "at https://relay.example/..., twice",
		`Get "redis://:pa,ss@db:6379/0": refused`:              `Get "redis://db:6379/0": refused`,
		"http://ann:p/ss@home/x fails":                         "http://... fails",
		"http://home:8123/api/webhook/abc fails":               "http://home:8123/... fails",
		"https://gotify.example?token=abc":                     "https://gotify.example/...",
		"https://ntfy.example/pi-Hq3xTz81 or pi-Hq3xTz81":      "... or ...",
		"the token Zk29aaQ1":                                   "the token ...",
		"the hook q3Jx_0aB-7yTz81Hq3xTz81Hq3xTz81 is full":     "the hook ... is full",
		"two\nlines \x1b[2J":                                   `two lines \x1b[2J`,

		"run holdmail selftest " + onion + " elsewhere":                     "",
		"raise ARCHON_DIDCOMM_MAX_TOTAL_BYTES; a did:web needs it":          "",
		"see /mnt/holdmail-backup-2026-03-01 and https://a.example/didcomm": "",
	} {
		if want == "" {
			want = text
		}
		if got := s.text(text); got != want {
			t.Errorf("text(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestPostsThatMustPassTorNameNoAddress(t *testing.T) {
	const harmless = "at 12:30:05, version 1.2.3 of relay.db at http://127.0.0.1:4236, [::1]:9050 and https://gk.example"
	onlyTor := push.Rule{OnlyTor: true}
	for text, want := range map[string]string{
		"http://192.168.1.5:4236/didcomm fails: dial tcp 11.0.0.5:4236.": "http://...:4236/didcomm fails: dial tcp ...:4236.",
		"http://[2a00:1:2::5]:4236 and fd00::5 fail":                     "http://[...]:4236 and ... fail",
		"the certificate for pi.fritz.box, at https://pi/didcomm":        "the certificate for ..., at https://.../didcomm",
		harmless: harmless,
	} {
		if got := New(Options{AlertURL: "https://ntfy.example/a", Way: onlyTor}).scrubber.text(text); got != want {
			t.Errorf("text(%q) = %q, want %q", text, got, want)
		}
		for _, o := range []Options{{AlertURL: "http://nas.lan/a", Way: onlyTor}, {AlertURL: "https://ntfy.example/a"}} {
			if got := New(o).scrubber.text(text); got != text {
				t.Errorf("without Tor, for %s: text(%q) = %q, want no change", o.AlertURL, text, got)
			}
		}
	}
}
