package guide

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

// newRelay returns a machine with 10 GiB of free disk, on which a relay runs and has no mail.
func newRelay(t *testing.T, settings ...string) *fake {
	f := newFake(t, settings...)
	f.state.running.Time, f.state.freeBytes = time.Now(), 10<<30
	return f
}

func TestEnterClosesOnlyANewRelayAndClosingGivesRoom(t *testing.T) {
	for _, tt := range []struct {
		name, setting, answers string
		prepare                func(*fake)
		closes, hasRoom        bool
	}{
		{name: "a domain", answers: byDomain, closes: true, hasRoom: true},
		{name: "a proxy", answers: byProxy, closes: true, hasRoom: true},
		{name: "Tor", answers: "Choose=1", closes: true, hasRoom: true},
		{name: "a LAN", answers: "Choose=4|Create an=y", closes: true, hasRoom: true},
		{name: "a typed yes", answers: byProxy + "|Close=y", closes: true, hasRoom: true},
		{name: "a container", answers: byProxy, prepare: func(f *fake) { f.state.inContainer = true }, closes: true, hasRoom: true},
		{name: "the README's identity", answers: byProxy, prepare: func(f *fake) { f.createIdentity("http://localhost:4236") }, closes: true, hasRoom: true},
		{
			name: "a second attempt at closing", answers: byProxy + "|Try again=y", closes: true, hasRoom: true,
			prepare: func(f *fake) { f.failures = []string{"setup --close"} },
		},

		{name: "only Enter"},
		{name: "a no", answers: byProxy + "|Close=n"},
		{name: "nobody on the list", answers: byProxy + "|own identity=n"},
		{name: "closing fails", answers: byProxy + "|Try again=y|Close=n", prepare: func(f *fake) { f.failures = []string{"setup --close"} }},
		{name: "an earlier address", setting: "HOLDMAIL_PUBLIC_URL=http://192.168.1.5:4236", answers: byProxy + "|address up=y"},
		{name: "an address in the unit", answers: byProxy, prepare: func(f *fake) { f.state.running.Endpoint = "https://old.example/didcomm" }},
		{name: "an earlier list", answers: byProxy, prepare: func(f *fake) { f.allow(friend) }},
		{name: "an earlier list with only *", answers: byProxy, prepare: func(f *fake) { f.allow("*") }},
		{name: "a stopped relay", answers: byProxy, prepare: func(f *fake) { f.state.running.Time = time.Time{} }},
		{name: "a store that does not answer", answers: byProxy, prepare: func(f *fake) { f.state.running.Store.Failing = true }},
		{name: "mail that is not counted yet", answers: byProxy, prepare: func(f *fake) { f.state.running.Store.Partial = true }},
		{name: "mail of OpenPayload", answers: byProxy, prepare: func(f *fake) { f.state.running.OpenPayload = &status.OpenPayload{Bytes: 1} }},
		{name: "mail that arrives meanwhile", answers: byProxy, prepare: func(f *fake) { f.before = func(command) { f.state.running.Store.Messages = 1 } }},
		{name: "mail that a restart has lost", answers: byProxy, prepare: func(f *fake) {
			f.state.running.Store.Messages = 1
			f.before = func(command) { f.state.running.Store.Messages = 0 }
		}},
		{name: "a Gatekeeper at its usual URL", setting: "ARCHON_GATEKEEPER_URL=http://localhost:4224", answers: byProxy},
		{name: "a node", setting: "HOLDMAIL_NODE_URL=http://localhost:4222", answers: byProxy},
		{name: "a recovered identity", answers: byProxy + "|Create an=r"},
		{name: "an earlier identity", answers: byProxy, prepare: func(f *fake) { f.createIdentity("https://mail.example.org/didcomm") }},

		{name: "closing a relay that is in use", setting: "HOLDMAIL_NODE_URL=http://localhost:4222", answers: byProxy + "|Close=y", closes: true, hasRoom: true},
		{name: "a relay that was closed", answers: byProxy, prepare: func(f *fake) { f.apply("setup --close", []string{friend}) }, closes: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newRelay(t, strings.Fields(tt.setting)...)
			if tt.prepare != nil {
				tt.prepare(f)
			}
			ran := f.changes(tt.answers)
			hasRoom := slices.Contains(ran, room) || slices.Contains(ran, roomWithTor)
			if f.state.closed != tt.closes || hasRoom != tt.hasRoom || slices.Contains(ran, larger) {
				t.Errorf("got the commands %q, want closed: %t, room: %t, and no larger envelope\n%s", ran, tt.closes, tt.hasRoom, &f.out)
			}
			if got := f.changes(""); len(got) > 0 {
				t.Errorf("another run with only Enter runs %q", got)
			}
		})
	}
}

func TestTheOfferOfRoomSaysWhatItCosts(t *testing.T) {
	const backups, strangers, envelope = "Each backup can be as large as all mail", "strangers can use this room", "larger envelope?"
	for answers, want := range map[string][]string{
		"":                          {backups, envelope},
		"|offered limits=n":         {backups},
		"|Close=n|offered limits=y": {backups, strangers},
		"|Close=n|own identity=n":   nil,
	} {
		f := newRelay(t)
		f.changes(byProxy + answers)
		for _, text := range []string{backups, strangers, envelope} {
			if got := strings.Contains(f.out.String(), text); got != slices.Contains(want, text) {
				t.Errorf("after %q, the output has %q: %t, want only %q\n%s", answers, text, got, want, &f.out)
			}
		}
	}
}

func TestTheOfferAndTheEndSayHowMuchAFriendCanSend(t *testing.T) {
	for _, tt := range []struct {
		name, setting, answers string
		prepare                func(*state)
		offer, end             string
	}{
		{name: "10 GiB", offer: "3.4 MB 147.6 MB", end: "147.6 MB in the form of your link or with holdmail send, and 2.9 MB with other wallets."},
		{name: "34 GiB", prepare: func(s *state) { s.freeBytes = 35_000 * mib }, offer: "3.4 MB 500 MB", end: "500 MB in the form"},
		{name: "30 GiB", prepare: func(s *state) { s.freeBytes = 30 << 30 }, offer: "3.4 MB 442.9 MB", end: "442.9 MB in the form"},
		{name: "32 bits", prepare: func(s *state) { s.is32Bit, s.freeBytes = true, 100<<30 }, offer: "3.4 MB 27.6 MB", end: "27.6 MB in the form"},
		{name: "a small disk", prepare: func(s *state) { s.freeBytes = 300 * mib }, offer: "3.4 MB 4.6 MB", end: "4.6 MB in the form"},
		{name: "Redis", prepare: func(s *state) { s.freeBytes = -1 }, offer: "3.4 MB 18.4 MB", end: "18.4 MB in the form"},
		{name: "a no", answers: "|offered limits=n", offer: "3.4 MB 147.6 MB", end: "3.4 MB in the form"},
		{name: "the larger envelope", answers: "|larger envelope=y", offer: "3.4 MB 147.6 MB", end: "147.6 MB in the form of your link or with holdmail send, and 11.7 MB"},
		{name: "a large total", setting: totalLimit + "=20gb", prepare: func(s *state) { s.freeBytes = 100 << 30 }, offer: "3.4 MB 500 MB", end: "500 MB in the form"},
		{name: "a small mailbox", setting: mailboxLimit + "=8mb", offer: "2.9 MB 147.6 MB", end: "2.9 MB in the form"},
		{name: "an envelope above the share", setting: uploadLimit + "=100mb", offer: "57.6 MB 147.6 MB", end: "147.6 MB in the form of your link or with holdmail send, and 16.7 MB"},
		{name: "an envelope below a part", setting: uploadLimit + "=512kb", offer: "293 kB 293 kB", end: "293 kB in the form"},
		{name: "no form", setting: "HOLDMAIL_FORM=off", offer: "3.4 MB 147.6 MB", end: "2.9 MB in one envelope. Once you have a link, its form and holdmail send take 147.6 MB."},
		{
			name: "a policy", prepare: func(s *state) { s.running.Store.Policies.Records = 1 },
			offer: "3.4 MB 147.6 MB", end: "147.6 MB in the form of your link or with holdmail send, and 2.9 MB with other wallets. If you have a delivery policy",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newRelay(t, strings.Fields(tt.setting)...)
			if tt.prepare != nil {
				tt.prepare(&f.state)
			}
			f.changes(byProxy + tt.answers)
			offer, end, _ := strings.Cut(strings.Join(strings.Fields(f.out.String()), " "), "Use the offered limits?")
			if !strings.Contains(offer, "a friend can send in the form "+tt.offer) || !strings.Contains(end, "A friend can send "+tt.end) {
				t.Errorf("want %q in the offer, and %q at the end:\n%s", tt.offer, tt.end, &f.out)
			}
		})
	}
}

func TestEnterNeverChangesALimitThatHasAValueOrLowersOneOfARelayInUse(t *testing.T) {
	const (
		small = mailboxLimit + "=8mb"
		inUse = publicURL + " "
		rest  = "config set " + totalLimit + "=2048mb " + commonLimit + "=128mb " + sourceLimit + "=64mb"
		lower = "config set " + totalLimit + "=192mb " + mailboxLimit + "=96mb " + commonLimit + "=128mb " + sourceLimit + "=64mb"
	)
	for _, tt := range []struct {
		name, settings, answers string
		free                    int64 // MiB
		want                    string
	}{
		{"a new relay gets the other limits", small, byProxy, 10_240, rest},
		{"a yes raises it", small, byProxy + "|offered limits=y", 10_240, room},
		{"a relay in use", inUse + small, "Create an=y|Close=y", 10_240, ""},
		{"a relay in use takes the other limits", inUse + small, "Create an=y|Close=y|instead=y", 10_240, rest},
		{"a new relay on a small disk", "", byProxy, 1000, lower},
		{"a relay in use on a small disk", inUse, "Create an=y|Close=y", 1000, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newRelay(t, strings.Fields(tt.settings)...)
			f.state.freeBytes = tt.free * mib
			got := slices.DeleteFunc(f.changes(tt.answers), func(line string) bool { return !strings.Contains(line, "_BYTES") })
			if strings.Join(got, "\n") != tt.want {
				t.Errorf("got %q, want %q\n%s", got, tt.want, &f.out)
			}
			wantReasons(t, f.out.String())
			if got := f.changes(""); len(got) > 0 {
				t.Errorf("another run with only Enter runs %q", got)
			}
		})
	}
}

func TestTheTableOfAnOfferShowsAChange(t *testing.T) {
	const common = commonLimit + "=384mb "
	for _, tt := range []struct{ settings, row string }{
		{common + "HOLDMAIL_ONION_NAME=" + onionName, "the rate limit for Tor 32.0 MiB 384.0 MiB"},
		{common + "HOLDMAIL_ONION_LISTEN=127.0.0.1:4237", ""},
		{"", "the rate limit for all senders 256.0 MiB 384.0 MiB"},
		{common, ""},
	} {
		f := newRelay(t, append(strings.Fields(tt.settings), totalLimit+"=2gb", mailboxLimit+"=1gb", sourceLimit+"=256mb")...)
		f.apply("setup --close", []string{friend})
		f.changes("")
		out := strings.Join(strings.Fields(f.out.String()), " ")
		if !strings.Contains(out, tt.row) || strings.Contains(out, "current offered") != (tt.row != "") {
			t.Errorf("%s: want the row %q in\n%s", tt.settings, tt.row, &f.out)
		}
	}
}
