package guide

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

const publicURL = "HOLDMAIL_PUBLIC_URL=https://mail.example.org"

func TestARefusalOfTheLargestEnvelopeIsAnErrorUntilItPasses(t *testing.T) {
	for answer, fails := range map[string]bool{"n": true, "y": false} {
		f := newFake(t, publicURL)
		f.failures = []string{"selftest"}
		if err := f.converse(t.Context(), typed("||||||"+answer)); (err != nil) != fails || fails && !strings.Contains(err.Error(), "public URL") {
			t.Errorf("with %s to another try: got %v, want an error: %v\n%s", answer, err, fails, f.out.String())
		}
	}
}

func TestAnAddressWithoutAConnectionIsNotCalledRefused(t *testing.T) {
	f := newFake(t, publicURL)
	f.isolated = true
	if err := f.converse(t.Context(), typed("|||||")); err != nil || !slices.Equal(f.ran, []string{"doctor"}) {
		t.Errorf("got %v and the commands %q, want only doctor", err, f.ran)
	}
	for _, want := range []string{"cannot be tested from here", "holdmail selftest --largest https://mail.example.org/didcomm\n"} {
		if !strings.Contains(f.out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, f.out.String())
		}
	}
}

func TestItEndsWithThreeLinesForAFriend(t *testing.T) {
	f := newFake(t)
	if err := f.converse(t.Context(), typed(everything)); err != nil {
		t.Fatal(err)
	}
	want := `

    holdmail identity new --relay http://` + onionName + `/didcomm
    holdmail contact add ann ME
    holdmail send ann "Hello"
`
	if out := f.short(f.out.String()); !strings.HasSuffix(out, want) {
		t.Errorf("got\n%s\nwant at its end%s", out, want)
	}
	_, page, _ := strings.Cut(programURL, "/main/")
	if _, err := os.Stat("../../../../" + page); err != nil || !strings.Contains(f.out.String(), programURL) {
		t.Errorf("the friend is not told of a page that exists: %v", err)
	}
}

func TestAFriendIsNotToldToWriteToAnOwnerWhoIsNotOnTheList(t *testing.T) {
	const relay = "https://mail.example.org"
	me := wallettest.NewAddress(t, relay+"/didcomm")
	for listed, want := range map[did.ID]bool{me.DID(): true, friend: false} {
		var out strings.Builder
		f := newFake(t, "HOLDMAIL_PUBLIC_URL="+relay)
		s, _ := f.State(t.Context())
		s.identity.id, s.closed, s.list = me.DID(), true, owners.New([]did.ID{listed})
		(&dialogue{out: &out, machine: f}).showInvitation(s)
		if got := strings.Contains(out.String(), "holdmail send ann"); got != want {
			t.Errorf("with %s on the list:\n%s", listed, &out)
		}
	}
}

func TestAFriendGetsTheLinkOrTheOwnerLearnsWhatItLacks(t *testing.T) {
	const domain, lan, local = "https://mail.example.org", "http://192.168.7.2:4236", "http://localhost:4236"
	for _, tt := range []struct {
		name, relay, inDID  string
		closed, listed, off bool
		want                string
	}{
		{name: "a listed owner", relay: domain, closed: true, listed: true, want: "    LINK\n"},
		{name: "a listed owner of an open relay", relay: domain, listed: true, want: "    LINK\n"},
		{name: "loopback", relay: local, want: "    LINK\n"},
		{name: "an onion address", relay: "http://" + onionName, listed: true, want: "It opens only in Tor Browser.\n\n    LINK\n"},
		{name: "an open relay", relay: domain, want: "sudo holdmail mailbox allow * ME\n"},
		{name: "a closed relay", relay: domain, closed: true, want: "sudo holdmail mailbox allow ME\n"},
		{name: "a closed relay on loopback", relay: local, closed: true, want: "sudo holdmail mailbox allow ME\n"},
		{name: "plain HTTP", relay: lan, listed: true, want: "It needs HTTPS"},
		{name: "another relay's address", relay: domain, inDID: local, listed: true, want: "It needs an identity"},
		{name: "turned off", relay: domain, listed: true, off: true, want: "sudo holdmail config set HOLDMAIL_FORM=on\n"},
	} {
		var out strings.Builder
		endpoint := cmp.Or(tt.inDID, tt.relay) + "/didcomm"
		me, f := wallettest.NewAddress(t, endpoint).DID(), newFake(t, "HOLDMAIL_PUBLIC_URL="+tt.relay)
		s, _ := f.State(t.Context())
		s.identity.id, s.closed, s.NoForm = me, tt.closed, tt.off
		if tt.listed {
			s.list = owners.New([]did.ID{me})
		}
		(&dialogue{out: &out, machine: f}).showInvitation(s)
		got := strings.NewReplacer(me.Invitation(endpoint), "LINK", string(me), "ME").Replace(out.String())
		if !strings.Contains(got, tt.want) || strings.Contains(got, "LINK") != strings.Contains(tt.want, "LINK") {
			t.Errorf("%s: got\n%s\nwant %q", tt.name, got, tt.want)
		}
	}
}
