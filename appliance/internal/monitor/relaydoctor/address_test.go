package relaydoctor_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/tests/doctortest"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/status"
)

const onionURL = "http://2gzyxa5ihm7nsggfxnu52rck2vv4rvmdlkiu3zzui5du4xyclen53wid.onion"

// at returns the figures of a relay with this address for senders, and perhaps others.
func at(endpoint string, others ...string) status.Snapshot {
	s := status.Snapshot{Endpoint: endpoint, Address: "0.0.0.0:4236", Instance: "mine"}
	for _, u := range others {
		s.Addresses = append(s.Addresses, status.Address{Kind: status.KindOf(u), URL: u})
	}
	return s
}

// answers returns a handler with one answer. header has a name and a value, or nothing.
func answers(code int, body string, header ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if len(header) == 2 {
			w.Header().Set(header[0], header[1])
		}
		w.WriteHeader(code)
		fmt.Fprint(w, body)
	}
}

func relayNamed(instance string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"check":%q,"self":%v}`, r.FormValue("check"), r.FormValue("instance") == instance)
	}
}

func serve(t testing.TB, h http.Handler) string {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

// verdicts returns ok, hint or WRONG for each finding.
func verdicts(all []doctor.Finding) string {
	var words []string
	for _, f := range all {
		switch {
		case f.Wrong():
			words = append(words, "WRONG")
		case f.Hint != "":
			words = append(words, "hint")
		default:
			words = append(words, "ok")
		}
	}
	return strings.Join(words, " ")
}

func TestAddressExplainsWhatAnswersInPlaceOfTheRelay(t *testing.T) {
	for _, tt := range []struct {
		want, do, never string
		server          http.HandlerFunc
	}{
		{"asks for a password", "turn the login off", "pass requests on", answers(401, "", "WWW-Authenticate", "Basic")},
		{"407, and asks for a password", "turn the login off", "pass requests on", answers(407, "")},
		{"denies access", "login or blocks", "pass requests on", answers(403, "")},
		{"redirects to https://sso.example/login", "if that is a login page", "token", answers(302, "", "Location", "https://sso.example/login?token=1")},
		{"redirects to https://127.0.0.1/health", "with https://", "login", answers(308, "", "Location", "https://127.0.0.1/health")},
		{"does not know the path", "another program, or a proxy", "login", answers(404, "")},
		{"answered 502", "pass requests on to 0.0.0.0:4236", "login", answers(502, "<html>")},
		{"answered 503", "see the log", "login", answers(503, `{"error":"maintenance"}`)},
		{"answered 504", "firewall", "login", answers(504, "")},
		{"speaks HTTPS", "with https://", "login", answers(400, "The plain HTTP request was sent to HTTPS port")},
		{"does not come from a relay", "another program, or a login page", "html", answers(200, "<html>")},
		{"closes the connection", "another protocol", "router", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }},
		{"another relay answers", "stop the other relay", "login", relayNamed("theirs")},
	} {
		t.Run(tt.want, func(t *testing.T) {
			got := relaydoctor.Address(t.Context(), at(serve(t, tt.server)))
			doctortest.WantOnly(t, got, tt.want, tt.do)
			if strings.Contains(got[0].Text+got[0].Do, tt.never) || got[0].Optional {
				t.Errorf("got %+v, want it without %q, and not optional", got[0], tt.never)
			}
		})
	}
	doctortest.WantOnly(t, relaydoctor.Address(t.Context(), at(strings.Replace(serve(t, relayNamed("mine")), "http", "https", 1))), "does not speak HTTPS", "http://")
	doctortest.WantOnly(t, relaydoctor.Address(t.Context(), at("http://"+porttest.Closed(t))), "connection refused", "listens at 0.0.0.0:4236")
}

func TestAddressSaysOKOnlyOfWhatItHasCalled(t *testing.T) {
	strictProxy := http.NewServeMux() // it drops the query, and passes on no other path
	strictProxy.Handle("/health", answers(200, `{"ready":true}`, "Holdmail-Upload-Limit", "1"))
	full := http.NewServeMux() // its proxy drops the query
	full.Handle("/health", answers(503, `{"ready":false}`))
	full.Handle("/health/mine", answers(200, `{"check":"health","self":true}`))
	mine, theirs, silent := serve(t, relayNamed("mine")), serve(t, relayNamed("theirs")), serve(t, strictProxy)
	with := func(s status.Snapshot, change func(*status.Snapshot)) status.Snapshot {
		change(&s)
		return s
	}
	for _, tt := range []struct {
		name, want string
		relay      status.Snapshot
	}{
		{"no address", "", at("")},
		{"one of three is dead", "ok WRONG ok", at(mine, mine, "http://"+porttest.Closed(t), mine+"/didcomm")},
		{"a full relay", "ok", at(serve(t, full))},
		{"strangers keep it busy", "hint", at(serve(t, answers(429, "")))},
		{"a relay that does not say which it is", "hint", at(silent)},
		{"another relay with Redis", "hint", with(at(theirs), func(s *status.Snapshot) { s.Store.Server = "redis://localhost" })},
		{"onion without a proxy", "ok hint", at(mine, onionURL)},
		{"onion while Tor is down", "hint", with(at(onionURL), func(s *status.Snapshot) { s.Tor = &status.Tor{Proxy: porttest.Closed(t), ProxyProblem: "refused"} })},
		{"onion that is not served", "ok WRONG", with(at(mine, onionURL), func(s *status.Snapshot) { s.Tor = &status.Tor{Proxy: hangUp(t)} })},
		{"a deleted socket", "WRONG", with(at(""), func(s *status.Snapshot) {
			s.Addresses = []status.Address{{Kind: status.UnixSocket, URL: filepath.Join(t.TempDir(), "s")}}
		})},
		{"an address outside the certificate", "ok", with(at(mine, "https://"+porttest.Closed(t)), func(s *status.Snapshot) {
			s.Certificates = []status.Certificate{{Domain: "a.example", File: "c.pem"}}
		})},
		{"a further name of a certificate file", "WRONG hint", with(at("https://"+porttest.Closed(t), "https://localhost:"+porttest.ClosedPort(t)), func(s *status.Snapshot) {
			s.Certificates = []status.Certificate{{Domain: "127.0.0.1,localhost", File: "c.pem"}}
		})},
	} {
		if got := relaydoctor.Address(t.Context(), tt.relay); verdicts(got) != tt.want {
			t.Errorf("%s: got %+v, want %s", tt.name, got, tt.want)
		}
	}
	for _, f := range relaydoctor.Check(at(mine, onionURL)) {
		if strings.Contains(f.Text, "http://") {
			t.Errorf("without a call: %+v", f)
		}
	}
}

// accept calls handle for each connection to l, until the test ends.
func accept(t testing.TB, l net.Listener, handle func(net.Conn)) {
	var g sync.WaitGroup
	g.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			handle(conn)
			conn.Close()
		}
	})
	t.Cleanup(func() { l.Close(); g.Wait() })
}

// hangUp returns the address of a server that closes each connection.
func hangUp(t testing.TB) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	accept(t, l, func(net.Conn) {})
	return l.Addr().String()
}

func TestAddressesAreCalledAtTheSameTime(t *testing.T) {
	var both sync.WaitGroup
	both.Add(2)
	waits := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		both.Done()
		both.Wait()
		relayNamed("mine")(w, r)
	}))
	if got := relaydoctor.Address(t.Context(), at(waits, waits+"/didcomm")); verdicts(got) != "ok ok" {
		t.Errorf("got %+v, want ok twice", got)
	}
}

func TestADismissalCoversOnlyAMissingConnection(t *testing.T) {
	s := at("http://" + porttest.Closed(t))
	s.Dismissed = doctor.Dismiss(relaydoctor.Address(t.Context(), s))
	found := relaydoctor.Address(t.Context(), s)
	if standing := doctor.Dismissed(s.Dismissed).Standing(found); verdicts(found) != "hint" || len(standing) != 1 {
		t.Errorf("got %+v with %v, want a hint that stays dismissed", found, standing)
	}
	other := doctor.Finding{Text: "wrong certificate", Do: "replace it", Key: found[0].Key}
	if got := doctor.Dismissed(s.Dismissed).Apply([]doctor.Finding{other}); verdicts(got) != "WRONG" {
		t.Errorf("another failure at that address: %+v, want a problem", got)
	}
	if got := doctor.Dismissed(s.Dismissed).Standing([]doctor.Finding{{Text: "it answers"}}); len(got) != 0 {
		t.Errorf("after it has worked, %v stands", got)
	}
}

func TestPastEventsAreDismissedUntilThereAreMore(t *testing.T) {
	events := []doctor.Finding{{Text: "2 expired", Do: "fetch", Key: "k", Last: now.Add(time.Microsecond)}}
	d := doctor.Dismiss(events).Standing(nil)
	events[0].Last = now // a file keeps only milliseconds
	if got := d.Apply(events); len(got) != 0 {
		t.Errorf("got %+v, want nothing", got)
	}
	events[0].Last = *in(time.Millisecond)
	if got := d.Apply(events); verdicts(got) != "WRONG" {
		t.Errorf("after another event: %+v, want a problem", got)
	}
}

func TestAddressTestsTheWayToHooks(t *testing.T) {
	checked := relayNamed("mine")
	for _, tt := range []struct {
		name, want, text string
		hooks            http.Handler
	}{
		{"the relay", "ok", "webhooks reach", answers(200, `{"check":"hooks","self":true}`)},
		{"a relay with the same setup code", "WRONG", "another relay answers", answers(200, `{"check":"hooks","self":false}`)},
		{"a relay that does not know the check", "WRONG", "does not know the path", api.CORS(answers(404, `{"error":"no such call"}`))},
		{"a busy proxy", "hint", "busy", answers(429, "")},
		{"a redirect", "WRONG", "redirects to https://sso.example/login", answers(302, "", "Location", "https://sso.example/login")},
		{"a password", "WRONG", "asks for a password", answers(401, "")},
		{"a rule against posts", "WRONG", "denies access", answers(403, "")},
		{"a login page", "WRONG", "does not come from a relay", answers(200, "<html>")},
		{"only mail is passed on", "WRONG", "does not know the path", answers(404, "<html>")},
	} {
		t.Run(tt.name, func(t *testing.T) {
			proxy := http.NewServeMux()
			proxy.Handle("/prefix/didcomm/health", checked)
			proxy.Handle("/prefix/hooks/{id}", tt.hooks)
			s := at(serve(t, proxy)+"/prefix/didcomm", serve(t, checked)+"/didcomm")
			if got := verdicts(relaydoctor.Address(t.Context(), s)); got != "ok ok" {
				t.Errorf("a relay without webhooks: %s", got)
			}
			s.Webhooks = &status.Webhooks{}
			got := relaydoctor.Address(t.Context(), s)
			if verdicts(got) != "ok "+tt.want+" ok" || !strings.Contains(got[1].Text, tt.text) {
				t.Fatalf("got %+v, want %s with %q", got, tt.want, tt.text)
			}
			s.Dismissed = doctor.Dismiss(got)
			if got := verdicts(relaydoctor.Address(t.Context(), s)); strings.Contains(got, "WRONG") {
				t.Errorf("after it is dismissed: %s", got)
			}
		})
	}
}

func TestHooksThatAreNotTestedAreNoProblemAndStayDismissed(t *testing.T) {
	for _, tt := range []struct {
		want   string
		server http.Handler
	}{
		{"WRONG hint", answers(401, "")},
		{"WRONG hint", relayNamed("theirs")},
		{"hint hint", answers(429, "")},
	} {
		s := at(serve(t, tt.server))
		s.Webhooks = &status.Webhooks{}
		got := relaydoctor.Address(t.Context(), s)
		dismissed := doctor.Dismissed{problemkind.AddressUnreachable.KeyAbout(s.Endpoint + "/hooks/"): {}}
		if verdicts(got) != tt.want || len(dismissed.Standing(got)) != 1 {
			t.Errorf("got %+v, want %s, and the key of the hooks", got, tt.want)
		}
	}
}

func TestA502NamesDockerIfTheRelayListensOnLoopback(t *testing.T) {
	for address, want := range map[string]bool{"127.0.0.1:5000": true, "[::1]:5000": true, "0.0.0.0:5000": false} {
		s := at(serve(t, answers(http.StatusBadGateway, "")))
		s.Address = address
		got := relaydoctor.Address(t.Context(), s)[0]
		if strings.Contains(got.Do, "172.17.0.1:5000") != want || !strings.HasPrefix(got.Do, "see its log, and check that it can pass requests on to "+address) {
			t.Errorf("%s: got %+v; want Docker's address: %t", address, got, want)
		}
	}
}
