package guide

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/holdmail/holdmail/appliance/status"
)

// mostlyEnter presses Enter, except at the questions for which it has an answer.
type mostlyEnter struct {
	screen  *strings.Builder
	answers []string // as WORDS OF THE QUESTION=ANSWER, in their order
}

func (m *mostlyEnter) Read(p []byte) (int, error) {
	shown := m.screen.String()
	m.screen.WriteString("\n")
	if len(m.answers) > 0 {
		if question, answer, _ := strings.Cut(m.answers[0], "="); strings.Contains(shown[strings.LastIndex(shown, "\n")+1:], question) {
			m.answers = m.answers[1:]
			return copy(p, answer+"\n"), nil
		}
	}
	return copy(p, "\n"), nil
}

// changes runs the dialogue with the answers, between which stands |. It returns the commands without the tests.
func (f *fake) changes(answers string) []string {
	f.t.Helper()
	in := &mostlyEnter{&f.out, strings.FieldsFunc(answers, func(c rune) bool { return c == '|' })}
	if err := f.converse(f.t.Context(), in); err != nil || len(in.answers) > 0 {
		f.t.Fatalf("got %v, and no question for %q:\n%s", err, in.answers, &f.out)
	}
	ran := strings.Split(f.short(strings.Join(f.ran, "\n")), "\n")
	return slices.DeleteFunc(ran, func(line string) bool { return line == "doctor" || strings.HasPrefix(line, "selftest") })
}

const (
	byDomain = "Choose=2|Domain=mail.example.org|terms=y"
	byProxy  = "Choose=3|Public URL=https://mail.example.org"
)

func TestWhatEnterAccepts(t *testing.T) {
	const (
		here, lan, local = "https://mail.example.org/didcomm", "http://192.168.1.5:4236", "http://localhost:4236/didcomm"
		inLAN, fromLAN   = "HOLDMAIL_PUBLIC_URL=" + lan, "Choose=2|Domain=mail.example.org|address up=y|terms=y"
		topic            = "https://ntfy.example/new"

		order, create = "setup --https mail.example.org --accept-terms", "identity new --relay " + here
		list, alerts  = "mailbox allow * ME", "setup --alerts " + topic
	)
	for _, tt := range []struct {
		name, setting, inDID, listed, answers string
		want                                  []string
	}{
		{name: "a first domain", answers: byDomain + "|ntfy=" + topic, want: []string{order, create, list, longer, alerts, "mailbox allow ME --notify " + topic}},
		{name: "a first onion", answers: "Choose=1", want: []string{"tor --write", "identity new --relay http://" + onionName + "/didcomm", list, longer}},
		{name: "a LAN", answers: "Choose=4", want: []string{"config set " + inLAN}},
		{name: "a second address", setting: "HOLDMAIL_ONION_NAME=" + onionName, answers: byDomain, want: []string{order}},
		{name: "a restored relay", setting: publicURL},
		{name: "an identity on loopback", inDID: local, answers: byDomain, want: []string{order, create + " --replace", list, longer}},
		{name: "an identity with a fallback", inDID: local + " https://friend.example", answers: byDomain, want: []string{order}},
		{name: "a LAN that is given up", setting: inLAN, inDID: lan + "/didcomm", answers: fromLAN, want: []string{order + " --give-up " + lan, create + " --replace", list, longer}},
		{name: "a LAN that is kept", setting: inLAN, answers: "Choose=2|Domain=mail.example.org"},
		{name: "a LAN beside an onion", setting: inLAN, inDID: lan + "/didcomm", answers: "Choose=1", want: []string{"tor --write"}},
		{name: "a recovered identity", setting: publicURL, answers: "identity=r|ntfy=" + topic, want: []string{"identity import --relay " + here, list, longer, alerts}},
		{name: "an earlier identity", setting: publicURL, inDID: here},
		{name: "closing", setting: publicURL, inDID: here, answers: "Close=y", want: []string{"setup --close ME", longer, room}},
		{name: "an earlier owner", listed: friend, answers: byDomain, want: []string{order, create, list}},
		{name: "a lifetime", setting: "ARCHON_DIDCOMM_MESSAGE_TTL_MS=3d", answers: byDomain, want: []string{order, create, list}},
		{name: "a stored URL for alerts", setting: "HOLDMAIL_ALERT_URL=https://ntfy.example/secret", answers: byDomain, want: []string{order, create, list, longer}},
		{name: "a taken name", listed: friend + " #/to/ann", answers: byDomain + "|Name for=Ann|Name for=a b|Name for=ben", want: []string{order, create, list, "mailbox allow ME --name ben"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFake(t, strings.Fields(tt.setting)...)
			if endpoints := strings.Fields(tt.inDID); len(endpoints) > 0 {
				f.state.identity.id = wallettest.NewAddress(t, endpoints[0], endpoints[1:]...).DID()
			}
			if tt.listed != "" {
				f.allow(tt.listed)
			}
			if got := f.changes(tt.answers); !slices.Equal(got, tt.want) || strings.Contains(f.out.String(), "example/secret") {
				t.Errorf("got the commands %q, want %q, and no stored URL in\n%s", got, tt.want, &f.out)
			}
			if got := f.changes(""); len(got) > 0 {
				t.Errorf("another run with only Enter runs %q", got)
			}
		})
	}
}

func TestAnIdentityIsReplacedOnlyIfTheRelayHasStoppedListeningAtItsAddress(t *testing.T) {
	for after, want := range map[string]bool{"http://127.0.0.1:4236/didcomm": true, "http://192.168.1.5:4236/didcomm": false} {
		f := newFake(t)
		f.createIdentity("http://192.168.1.5:4236/didcomm")
		f.before = func(command) { f.state.running.Addresses = []status.Address{{URL: after}} }
		if ran := f.changes(byProxy); len(ran) > 1 != want {
			t.Errorf("listening at %s: got the commands %q, want a new identity: %t", after, ran, want)
		}
	}
}

func TestClosingDoesNotBringBackALinkThatWasDenied(t *testing.T) {
	for answers, want := range map[string]string{"Close=y": "setup --close ME", "Close=y|identity too=y": "setup --close ME,OLD"} {
		f := newFake(t, publicURL)
		f.createIdentity("https://mail.example.org/didcomm")
		f.createIdentity("https://mail.example.org/didcomm")
		f.allow(string(f.state.identity.id))
		if got := f.changes(answers); !slices.Equal(got, []string{want, room}) {
			t.Errorf("%s: got the commands %q, want %s", answers, got, want)
		}
	}
}

func TestTheEndHasOneQRCodeAndSaysHowLongMailWaits(t *testing.T) {
	for _, tt := range []struct{ answers, inCode, waits string }{
		{"", "http://192.168.1.5:4236/didcomm", "7 days"},
		{byDomain, "ME", "90 days"},
		{byDomain + "|90 days=n|Name for=Ann", "https://mail.example.org/to/ann", "7 days"},
		{byProxy + "|Name for=ann", "https://mail.example.org/didcomm/to/ann", "90 days"},
	} {
		f := newFake(t)
		f.changes(tt.answers)
		code, _ := cli.DrawQR(strings.Replace(tt.inCode, "ME", string(f.state.identity.id), 1))
		before, after, found := strings.Cut(f.out.String(), code)
		if !found || strings.Contains(before+after, "█") || strings.Contains(after, "is for wallets") == strings.Contains(tt.inCode, "/to/") {
			t.Errorf("want only the code of %s, and what it is for:\n%s", tt.inCode, &f.out)
		}
		if !strings.Contains(after, "waits for "+tt.waits) || !strings.Contains(after, "run: holdmail inbox\n") {
			t.Errorf("want %s and the inbox in:\n%s", tt.waits, after)
		}
	}
}

func TestALifetimeInTheUnitCountsAsSet(t *testing.T) {
	for _, value := range []string{"365d", "31536000000"} {
		var s state
		s.addOutsideSettings([]control.Setting{{Name: messageTTL, Value: value, From: config.FromFlag}, {Name: ownerTTL, Value: "1d", From: "an older file"}})
		if got := timeSpan(s.MessageTTL); got != "365 days" || !s.isSet(messageTTL) || s.isSet(ownerTTL) {
			t.Errorf("%s gives %s and the settings %v", value, got, s.Settings)
		}
	}
}
