package receiving

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/simple"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/holdmail/holdmail/appliance/policy"
)

func TestReadSaysWhereAPolicyLeavesMailUnread(t *testing.T) {
	c := adviserOf(t)
	id, elsewhere := string(c.owner.DID()), "did:web:b.example:didcomm"
	forwards := policy.Record{Policy: &policy.Policy{
		Scope: policy.Scope{Type: policy.DIDScope, DID: id}, Operator: id, Revision: 1,
		Rules: simple.Delivery{Forward: &policy.Target{ServiceDID: elsewhere, ServiceID: elsewhere + "#relay", Weight: 1}}.Rules(),
	}}
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/delivery-policies/dids/") {
			http.NotFound(w, r)
			return
		}
		json.NewEncoder(w).Encode(forwards)
	}))
	defer relay.Close()
	c.relays = []string{relay.URL}
	found, _ := c.notices(t.Context(), relay.URL)
	wallettest.WantSaid(t, strings.Join(c.noticesOf(found), "\n"), relay.URL+" says that your policy sends mail to https://b.example/didcomm, where read will not look")
}

func TestReadPrintsOneCommandForTheUnreadPlacesOfAllRelays(t *testing.T) {
	const a, b, x, y = "https://a.example", "https://b.example", "https://x.example", "https://y.example"
	notices := adviserOf(t, a, b).noticesOf(findings{address: a, unread: []string{x}}, findings{address: b, unread: []string{x + "/didcomm", y}})
	if want := "run: holdmail identity relays " + strings.Join([]string{a, b, x, y}, " "); len(notices) != 1 || !strings.HasSuffix(notices[0], want) {
		t.Errorf("the notices are %q, want one that ends with %q", notices, want)
	}
}

func TestFollowEndsWithOneCommandForTheUnreadPlacesOfAllRelays(t *testing.T) {
	const a, b, x, y = "https://a.example", "https://b.example", "https://x.example", "https://y.example"
	c, unread := adviserOf(t, a, b), unreadPlaces{found: make([]findings, 2)}
	w := warnings{notify: notice.Print}
	_, said := wallettest.Printed(t, func() error {
		unread.warn(c, &w, 1, findings{address: b, unread: []string{x, y}}, true)
		unread.warn(c, &w, 0, findings{address: a, unread: []string{x}}, true)
		unread.warn(c, &w, 1, findings{address: b}, false)
		unread.warn(c, &w, 0, findings{address: a, unread: []string{x}}, true)
		return nil
	})
	if want := strings.Join([]string{"relays", a, b, x, y}, " ") + "\n"; strings.Count(said, "run:") != 2 || !strings.HasSuffix(said, want) {
		t.Errorf("said %q, want two commands, of which the last ends with %q", said, want)
	}
}

func TestAnOldOnionAddressIsNamedOnlyThroughTor(t *testing.T) {
	t.Setenv("ARCHON_DIDCOMM_PORT", porttest.ClosedPort(t))
	t.Setenv("HOLDMAIL_ENV_FILE", os.DevNull)
	t.Setenv("ARCHON_DIDCOMM_TOR_PROXY", porttest.Closed(t))
	const relay = "https://relay.invalid/didcomm"
	present, _ := wallettest.SavedIdentity(t, relay)
	old, file := wallettest.SavedIdentity(t, "http://p4ok4vrjjwqgb5ygu6udij3x6fdpmhwmtdmicvmxd2aqaxff5xzyqoqd.onion/didcomm")
	c := adviser{Network: wallet.NetworkOf(present, ""), owner: present}
	if _, err := c.hasMail(t.Context(), relay, wallet.OldIdentity{Identity: old, File: file}); !errors.Is(err, cli.ErrNoTor) {
		t.Errorf("the question ends with %v, want one that needs Tor", err)
	}
}

func TestReadNamesTheCommandForMailThatAnEarlierDomainHasLeftHere(t *testing.T) {
	const main, old, mail = "https://new.example/didcomm", "https://old.example/didcomm", `{"id":"1","message":"{}"}`
	relayOf := func(name, messages string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"challenge":%q,"audience":%q,"endpoint":%[2]q,"messages":[%s]}`, strings.Repeat("c", 43), name, messages)
		}
	}
	for _, tt := range []struct {
		name, leadsTo, messages string
		relays                  []string
		want                    bool
	}{
		{"mail is left", old, mail, []string{old}, true},
		{"the mailbox is empty", old, "", []string{old}, false},
		{"the name still leads here", main, mail, []string{old}, false},
		{"read calls both relays", old, mail, []string{old, main}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			here, there := httptest.NewTLSServer(relayOf(main, tt.messages)), httptest.NewServer(relayOf(tt.leadsTo, ""))
			defer here.Close()
			defer there.Close()
			usual := http.DefaultTransport
			defer func() { http.DefaultTransport = usual }()
			http.DefaultTransport = &http.Transport{DialTLSContext: func(context.Context, string, string) (net.Conn, error) {
				return net.Dial("tcp", there.Listener.Addr().String())
			}}
			t.Setenv("HOLDMAIL_ENV_FILE", "")
			t.Setenv("ARCHON_DIDCOMM_PORT", strings.TrimPrefix(here.URL, "https://127.0.0.1:"))
			t.Setenv("HOLDMAIL_PUBLIC_URL", "https://new.example")
			t.Setenv("HOLDMAIL_ACME_DOMAIN", "new.example,old.example")
			t.Setenv("HOLDMAIL_ACME_ACCEPT_TERMS", "yes")
			t.Setenv("HOLDMAIL_DATA", t.TempDir())
			c := adviserOf(t, tt.relays...)
			c.Network = wallet.NetworkOf(c.owner, porttest.Closed(t)) // the proxy prevents lookups
			found, _ := c.notices(t.Context(), old)
			notices := c.noticesOf(found)
			if strings.Contains(strings.Join(notices, "\n"), " --relay "+main) != tt.want {
				t.Errorf("the notices are %q, want the command: %v", notices, tt.want)
			}
		})
	}
}
