//go:build slow

package e2e

import (
	"crypto/rand"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// The addresses and servers of the outside.
const (
	outsideNameServer = "9.2.0.53"
	outsideIPv4       = "9.2.0.1"
	outsideIPv6       = "2a00:9::1"

	friendsRelay      = "https://friend.example"
	outsideGatekeeper = "https://gatekeeper.example"
	outsideNode       = "https://node.example"
)

// outside is the Internet for some households: a name server, a friend's relay, a Gatekeeper, a node, a host for did:web
// and a push service. All of it is in one namespace, which has no connection to this machine's network.
type outside struct {
	namespace
	ca         *certificateAuthority
	names      *nameServer
	friend     *relay
	gatekeeper *gatekeeper

	pages      sync.Map     // an http.HandlerFunc for each path at web.example
	households atomic.Int32 // how many have been connected
}

func newOutside(t testing.TB) *outside {
	t.Helper()
	o := &outside{namespace: newNamespace(t, outsideNameServer), ca: newCertificateAuthority(t), gatekeeper: startGatekeeper(t)}
	o.configure(t, "link set lo up", "address add "+outsideNameServer+" dev lo", "address add "+outsideIPv4+" dev lo", "address add "+outsideIPv6+" dev lo")
	o.friend = o.newRelay(t, "HOLDMAIL_PUBLIC_URL="+friendsRelay, withOpenPayload, "SSL_CERT_FILE="+o.ca.File,
		"HOLDMAIL_RESOLVERS=key,peer,web,gatekeeper", "HOLDMAIL_WEB_PRIVATE=on", "ARCHON_GATEKEEPER_URL="+outsideGatekeeper)
	o.friend.start(t)
	friend := o.proxyTo(t, o.friend)
	o.serve(t, map[string]http.Handler{
		"friend.example": friend, outsideIPv4: friend, outsideIPv6: friend,
		"gatekeeper.example": o.gatekeeper,
		"node.example":       startNode(t).Config.Handler,
		"web.example":        http.HandlerFunc(o.servePage),
	})
	return o
}

// serve gives each host a certificate, both addresses, and its handler.
func (o *outside) serve(t testing.TB, hosts map[string]http.Handler) {
	t.Helper()
	var names []string
	addresses := map[string][]netip.Addr{}
	for name := range hosts {
		names = append(names, name)
		addresses[name+"."] = []netip.Addr{netip.MustParseAddr(outsideIPv4), netip.MustParseAddr(outsideIPv6)}
	}
	conn, err := within(o.namespace, func() (net.PacketConn, error) { return net.ListenPacket("udp", outsideNameServer+":53") })
	if err != nil {
		t.Fatal(err)
	}
	o.names = serveNames(t, conn, addresses)
	certificate := o.ca.issue(t, names...)
	for _, ip := range []string{outsideIPv4, outsideIPv6} {
		serveTLS(t, o.listen(t, net.JoinHostPort(ip, "443")), certificate, func(w http.ResponseWriter, r *http.Request) {
			hosts[(&url.URL{Host: r.Host}).Hostname()].ServeHTTP(w, r)
		})
	}
}

func (o *outside) proxyTo(t testing.TB, r *relay) http.Handler {
	t.Helper()
	target, err := url.Parse(r.URL)
	if err != nil {
		t.Fatal(err)
	}
	return &httputil.ReverseProxy{Transport: o.transport(), Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }}
}

func (o *outside) servePage(w http.ResponseWriter, r *http.Request) {
	page, ok := o.pages.Load(r.URL.Path)
	if !ok {
		http.NotFound(w, r)
		return
	}
	page.(http.HandlerFunc)(w, r)
}

// newDID publishes a new DID of the method web or cid, with the text that document returns for it.
func (o *outside) newDID(method string, document func(id string) string) string {
	name := strings.ToLower(rand.Text())
	if method == "cid" {
		id := "did:cid:" + name
		o.gatekeeper.publish(id, document(id))
		o.gatekeeper.publish(url.QueryEscape(id), document(id))
		return id
	}
	id := "did:web:web.example:" + name
	text := document(id)
	o.pages.Store("/"+name+"/did.json", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, text) }))
	return id
}

// newTopic returns a new URL at the push service, and the calls that it gets.
func (o *outside) newTopic() (address string, pushes <-chan push) {
	path, got := "/"+rand.Text(), make(chan push, 100)
	o.pages.Store(path, pushService(got, func(http.ResponseWriter, *http.Request, string) bool { return true }))
	return "https://web.example" + path, got
}

// newFriend returns a person outside, with an address at the friend's relay.
func (o *outside) newFriend(t testing.TB) *penPal {
	t.Helper()
	p := newPenPal(t, "SSL_CERT_FILE="+o.ca.File, "ALL_PROXY=", "all_proxy=")
	p.machine = o.command()
	return p.at(t, friendsRelay)
}
