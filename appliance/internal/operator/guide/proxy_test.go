package guide

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestAProxyIsTestedBeforeAnIdentityGetsItsURL(t *testing.T) {
	const (
		typo, right = "https://typo.example", "https://mail.example.org"
		mistype     = "Choose=3|Public URL=" + typo + "|Try again? [y/N]="
		unset       = "config unset HOLDMAIL_PUBLIC_URL"
	)
	for _, tt := range []struct {
		name, answers, inDID, runs string
		checked                    []string
	}{
		{"Enter goes on", "", typo, "", []string{typo}},
		{"the URL is corrected", "y|" + byProxy, right, "", []string{typo, right}},
		{"the URL is kept", "y", typo, "", []string{typo, typo}},
		{"the proxy is in Docker", "y|" + byProxy + "|address of the proxy=172.16.0.0/12", right, "=172.16.0.0/12 " + listenEverywhere, []string{typo, right}},
		{"Tor instead", "y|Choose=1", "http://" + onionName, unset, []string{typo}},
		{"a domain instead", "y|" + byDomain, right, unset, []string{typo}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFake(t, "ARCHON_DIDCOMM_PORT=5000")
			ran := strings.Join(f.changes(mistype+tt.answers), "\n")
			if got := f.state.identity.relay(); got != tt.inDID+"/didcomm" || !slices.Equal(f.checked, tt.checked) || !strings.Contains(ran, tt.runs) {
				t.Errorf("got a DID at %s, tests of %q, and the commands\n%s\nwant %s, %q and %q", got, f.checked, ran, tt.inDID, tt.checked, tt.runs)
			}
			for _, want := range []string{"no such name\n      correct the URL", "answer 172.16.0.0/12", "172.17.0.1:5000", "opens the relay's port", "answer y, and choose 3"} {
				if !strings.Contains(f.out.String(), want) {
					t.Errorf("the output lacks %q", want)
				}
			}
		})
	}
}

func TestAProxyFromAnEarlierRunIsTestedOnlyIfAnIdentityMayGetItsURL(t *testing.T) {
	const typo, right = "https://typo.example", "https://mail.example.org"
	for _, tt := range []struct {
		name, inDID, answers string
		settings             []string
		checked              []string
	}{
		{name: "no identity", checked: []string{typo}},
		{name: "the README's identity", inDID: "http://localhost:4236", checked: []string{typo}},
		{name: "the URL is corrected", answers: "Try again=y|" + byProxy + "|address up=y", checked: []string{typo, right}},
		{name: "choice 3 is skipped", answers: "Choose=3", checked: []string{typo}},
		{name: "Tor comes beside it", answers: "Choose=1", checked: []string{typo}},
		{name: "an identity has it", inDID: typo},
		{name: "the relay has HTTPS itself", settings: []string{"HOLDMAIL_ACME_DOMAIN=typo.example", "HOLDMAIL_ACME_ACCEPT_TERMS=yes"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFake(t, append(tt.settings, "HOLDMAIL_PUBLIC_URL="+typo)...)
			if tt.inDID != "" {
				f.createIdentity(tt.inDID + "/didcomm")
			}
			f.changes(tt.answers)
			before, _, _ := strings.Cut(f.out.String(), "== Your own address ==")
			if !slices.Equal(f.checked, tt.checked) || strings.Count(before, "Testing ") != len(tt.checked) {
				t.Errorf("got tests of %q, want %q before the identity:\n%s", f.checked, tt.checked, &f.out)
			}
		})
	}
}

func TestAnotherWayTakesBackTheSettingsOfAFailedProxy(t *testing.T) {
	const fail = "Choose=3|Public URL=https://typo.example|"
	for _, tt := range []struct {
		name, answers string
		settings      []string
	}{
		{"on this machine", fail, nil},
		{"in Docker", fail + "address of the proxy=172.16.0.0/12|", []string{"ARCHON_BIND_ADDRESS=127.0.0.1"}},
		{"after another proxy", fail + "address up=y|address of the proxy=10.0.0.9|", []string{publicURL, "HOLDMAIL_TRUSTED_PROXIES=10.0.0.1,10.0.0.2"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFake(t, tt.settings...)
			reach := func() string {
				s, err := f.State(t.Context())
				return fmt.Sprint(s.PublicURL, s.TrustedProxies, s.BindAddress, err)
			}
			want := reach()
			f.changes(tt.answers + "Try again?=y|Choose=1")
			if got := reach(); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

func TestAFailedURLThatIsInADIDEndsOnlyWithConsent(t *testing.T) {
	const url = "https://typo.example" // its proxy answers only from outside
	for holder, giveOut := range map[string]func(*fake){
		"the user": func(f *fake) { f.createIdentity(url + "/didcomm") },
		"an earlier identity": func(f *fake) {
			f.createIdentity(url + "/didcomm")
			f.createIdentity("https://other.example/didcomm")
		},
		"an owner": func(f *fake) { f.allow(string(wallettest.NewAddress(t, url+"/didcomm").DID())) },
	} {
		for _, way := range []string{"Choose=1", "Choose=4", byProxy} {
			f := newFake(t)
			giveOut(f)
			f.changes("Choose=3|Public URL=" + url + "|Try again?=y|" + way)
			if s, err := f.State(t.Context()); s.PublicURL != url {
				t.Errorf("%s, %s: the URL is %q, %v; want it kept", holder, way, s.PublicURL, err)
			}
		}
	}
}

func TestADeadNameMovesToTheNewIdentity(t *testing.T) {
	const (
		old, move = "https://old.example", "mailbox allow ME --name ann"
		change    = byProxy + "|address up=y"
		replace   = change + "|new identity=y"
	)
	for _, tt := range []struct {
		name, inDID   string
		runs          []string // the answers of each
		moves         bool
		says, saysNot string
	}{
		{"created", old, []string{replace}, true, "/to/ann is dead", "Name for your link"},
		{"recovered", old, []string{change + "|new identity=r"}, true, "example.org/to/ann", "Name for your link"},
		{"Enter in a later run", old, []string{replace + "|Move=n", ""}, false, "present DID? [y/N]", "is dead"},
		{"yes in a later run", old, []string{replace + "|Move=n", "Move=y"}, true, "example.org/to/ann", "is dead"},
		{"a typo is mended", old, []string{change, "Choose=3|Public URL=" + old + "|address up=y"}, false, old + "/to/ann", "earlier identity"},
		{"the old link works", "http://" + onionName, []string{replace}, false, "Name for your link", "leads nowhere"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFake(t, "HOLDMAIL_PUBLIC_URL="+old, "HOLDMAIL_ONION_NAME="+onionName)
			f.createIdentity(tt.inDID + "/didcomm")
			f.allow(string(f.state.identity.id) + " #/to/ann")
			var ran []string
			for _, answers := range tt.runs {
				ran = append(ran, f.changes(answers)...)
			}
			if out := f.out.String(); slices.Contains(ran, move) != tt.moves || !strings.Contains(out, tt.says) || strings.Contains(out, tt.saysNot) {
				t.Errorf("got the commands %q; want a move: %t, and %q without %q in\n%s", ran, tt.moves, tt.says, tt.saysNot, out)
			}
		})
	}
}

func TestYourMailCoversTheEarlierIdentity(t *testing.T) {
	const url = " https://ntfy.example/secret"
	for urls, want := range map[[2]string]bool{{url, ""}: true, {url, url}: false, {"", ""}: false} {
		f := newFake(t, publicURL)
		for _, url := range urls {
			f.createIdentity("https://mail.example.org/didcomm")
			f.allow(string(f.state.identity.id) + url)
		}
		f.changes("")
		_, got, _ := strings.Cut(f.short(f.out.String()), "== Your mail ==")
		if !strings.Contains(got, "--identity identity-old-1.json") || strings.Contains(got, "allow ME --notify URL") != want || strings.Contains(got, "secret") {
			t.Errorf("%q: got%s\nwant how to read, no stored URL, and how to ring: %t", urls, got, want)
		}
	}
}

func TestYourMailNamesAnotherRelayOfAnEarlierIdentity(t *testing.T) {
	const here = "read --relay https://mail.example.org/didcomm --identity identity-old-1.json\n"
	for relay, isNamed := range map[string]bool{"https://far.example/didcomm": true, "https://mail.example.org/didcomm": false, "http://localhost:4236": false} {
		f := newFake(t, publicURL)
		f.createIdentity(relay)
		f.createIdentity("https://mail.example.org/didcomm")
		f.changes("")
		if out := f.out.String(); !strings.Contains(out, here) || strings.Contains(out, "another relay is at "+relay) != isNamed {
			t.Errorf("want a command for this relay, and a word on %s: %t\n%s", relay, isNamed, out)
		}
	}
}
