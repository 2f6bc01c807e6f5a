//go:build slow

package e2e

import (
	"crypto/tls"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/keyfile"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
)

// effect is something that a line of pull.env changes in the output of a shell script.
type effect struct {
	line   string
	others string // lines that replace or add to those of a working computer
	bodies []int  // sizes of the deliveries that wait at the relay
	script string
	want   string // pattern that matches the output with the line, and not without it
	late   bool   // the script runs again until the effect shows
}

// effectsInPullEnv uses placeholders. @RELAY and @APP are the URLs of the relay and of a program that answers 202.
// @TLS_RELAY and @TLS_APP have a certificate of the authority in the folder @AUTHORITY. Nothing listens at the port @CLOSED.
func effectsInPullEnv() []effect {
	const (
		pull    = "$H pull --once; $H hook log"
		replay  = "$H pull --once --to @APP/fails --try-for 0 >/dev/null 2>&1; $H hook replay --failed"
		doctor  = "$H doctor home"
		proxied = `proxyconnect tcp: (dial tcp|nothing listens at) 127\.0\.0\.1:@CLOSED`
		// Go uses no proxy for a loopback address. It takes 0.0.0.0, which is this machine too, for another.
		far = "HOLDMAIL_PULL_RELAY=https://0.0.0.0:@CLOSED\n"
	)
	one := []int{1}
	all := []effect{
		{line: "HOLDMAIL_PULL_RELAY=@RELAY", others: "HOLDMAIL_PULL_RELAY=", bodies: one, script: pull, want: ` 202 `},
		{line: "HOLDMAIL_PULL_RELAY=@RELAY", others: "HOLDMAIL_PULL_RELAY=", script: "$H hook list", want: `@RELAY/hooks/`},
		{line: "HOLDMAIL_PULL_KEY=~/other.json", script: "$H pair; ls", want: `(?m)^other\.json$`},
		{line: "HOLDMAIL_PULL_HOOKS=~/others", script: "echo mine id >others; $H hook list", want: `mine @RELAY/hooks/id`},
		{line: "HOLDMAIL_PULL_STATE=~/disk", script: "$H pull --once; ls disk", want: `pull-ledger\.db`},
		{line: "HOLDMAIL_PULL_TO=@APP", others: "HOLDMAIL_PULL_TO=@APP/fails", bodies: one, script: pull, want: ` 202 `},
		{line: "HOLDMAIL_PULL_TO=@APP", others: "HOLDMAIL_PULL_TO=@APP/fails", bodies: one, script: replay, want: ` 202 `},
		{line: "HOLDMAIL_PULL_EXEC=~/run", others: "HOLDMAIL_PULL_TO=", bodies: one,
			script: `printf '#!/bin/sh\necho "run for $HOLDMAIL_HOOK" >&2' >run; chmod +x run; $H pull --once`, want: `run for app`},
		{line: "HOLDMAIL_PULL_TIMEOUT=1ns", bodies: one, script: pull, want: `(?i)timeout|deadline`},
		{line: "HOLDMAIL_PULL_TRY_FOR=0", others: "HOLDMAIL_PULL_TO=@APP/fails", bodies: one, script: pull, want: `set aside`},
		{line: "HOLDMAIL_PULL_LOG_MAX=1mb", bodies: []int{500_000, 500_001, 500_002}, script: pull + " | grep -c ' 202 '", want: `(?m)^[12]$`},
		{line: "HOLDMAIL_PULL_LOG_DAYS=1ms", bodies: one, script: pull + " | grep -c ' 202 '", want: `(?m)^0$`, late: true},
		{line: "HOLDMAIL_PULL_LEDGER_MAX=64kb", script: "$H pull --once; cat $XDG_STATE_HOME/holdmail/pull-status.json", want: `"ledgerMax":65536`},
		{line: "HOLDMAIL_PULL_MAX_AGE=30d", script: "$H pull --once; cat $XDG_STATE_HOME/holdmail/pull-status.json", want: `"maxAge":2592000000000000`},
		{line: "HOLDMAIL_PULL_MAX_AGE=30d", script: doctor, want: `keeps deliveries for 7d, and holdmail pull accepts them for 30d`},
		{line: "HOLDMAIL_PULL_HEARTBEAT_URL=http://127.0.0.1:@CLOSED", script: pull, want: `heartbeats cannot be sent`},
		{line: "HOLDMAIL_PULL_ALERT_SOCKS=127.0.0.1:@CLOSED", others: "HOLDMAIL_PULL_HEARTBEAT_URL=http://2gzyxa5ihm7nsggfxnu52rck2vv4rvmdlkiu3zzui5du4xyclen53wid.onion",
			script: "$H pull --once 2>&1 | grep -c 'no Tor proxy is set'", want: `(?m)^0$`},
		{line: "HOLDMAIL_ALERT_URL=http://127.0.0.1:@CLOSED", others: "HOLDMAIL_PULL_TO=http://127.0.0.1:@CLOSED", script: "$H pull --once; " + doctor, want: `could not send an alert`},
		{line: "HOLDMAIL_PULL_ANY_COMPUTER=on", script: `rm -f new; $H pair --file new; grep -c '"computer"' new`, want: `(?m)^0$`},
		{line: "HOLDMAIL_PULL_TO=@APP", others: "HOLDMAIL_PULL_TO=@APP/fails\nHOLDMAIL_PULL_ANY_COMPUTER=on", bodies: one, script: replay, want: ` 202 `},
	}
	for _, script := range []string{pull, doctor} {
		all = append(all,
			effect{line: "HOLDMAIL_PULL_SOCKS=127.0.0.1:@CLOSED", others: far, script: script, want: proxied},
			effect{line: "HTTPS_PROXY=http://127.0.0.1:@CLOSED", others: far, script: script, want: proxied},
			effect{line: "ALL_PROXY=socks5h://127.0.0.1:@CLOSED", others: far, script: script, want: proxied},
			effect{line: "NO_PROXY=0.0.0.0", others: far + "HTTPS_PROXY=http://127.0.0.1:@CLOSED", script: script, want: `dial tcp 0\.0\.0\.0:`})
	}
	for _, line := range []string{"SSL_CERT_FILE=@AUTHORITY/ca.pem", "SSL_CERT_DIR=@AUTHORITY"} {
		all = append(all,
			effect{line: line, others: "HOLDMAIL_PULL_TO=@TLS_APP", bodies: one, script: pull, want: ` 202 `},
			effect{line: line, others: "HOLDMAIL_PULL_TO=@TLS_APP", bodies: one, script: replay, want: ` 202 `},
			effect{line: line, others: "HOLDMAIL_PULL_RELAY=@TLS_RELAY", bodies: one, script: pull, want: ` 202 `},
			effect{line: line, others: "HOLDMAIL_PULL_RELAY=@TLS_RELAY", script: doctor, want: `(?m)^ok +the relay`})
	}
	return all
}

func (e effect) name() string {
	name, _, _ := strings.Cut(e.line, "=")
	return name
}

// homeWithPrograms is a home computer with one hook, its relay, and what the placeholders of an effect stand for.
type homeWithPrograms struct {
	*homeComputer
	hook string // path
	fill func(string) string
}

func newHomeWithPrograms(t *testing.T) homeWithPrograms {
	t.Helper()
	h := pairedHome(t, nil)
	h.relay.start(t)
	hook := h.addHook(t, "app")
	answer := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		if r.URL.Path == "/fails" {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		w.WriteHeader(http.StatusAccepted)
	})
	app := httptest.NewServer(answer)
	t.Cleanup(app.Close)
	h.run(t, "pull", "--once", "--relay", h.relay.URL, "--to", app.URL) // the relay learns of the hook
	ca := newCertificateAuthority(t)
	return homeWithPrograms{h, hook, strings.NewReplacer(
		"@RELAY", h.relay.URL, "@APP", app.URL, "@CLOSED", porttest.Reserved(t), "@AUTHORITY", filepath.Dir(ca.File),
		"@TLS_RELAY", serveSignedBy(t, ca, proxytest.To(h.relay.URL)), "@TLS_APP", serveSignedBy(t, ca, answer),
	).Replace}
}

// serveSignedBy starts an HTTPS server and returns its URL.
func serveSignedBy(t *testing.T, ca *certificateAuthority, h http.Handler) string {
	t.Helper()
	files := ca.issue(t)
	certificate, err := tls.LoadX509KeyPair(files.Chain, files.Key)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(h)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // clients that do not trust ca are expected
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL
}

// prepare writes pull.env and sends the deliveries of e. It returns a function that runs the script of e, with a log of
// deliveries of its own.
func (h homeWithPrograms) prepare(t *testing.T, e effect, line string) (run func() string) {
	t.Helper()
	text := h.fill("HOLDMAIL_PULL_RELAY=@RELAY\nHOLDMAIL_PULL_TO=@APP\n" + e.others + "\n" + line + "\n")
	if err := os.WriteFile(filepath.Join(filepath.Dir(h.key()), "pull.env"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, size := range e.bodies {
		if a := h.deliver(t, h.hook, strings.Repeat("x", size)); a.Status/100 != 2 {
			t.Fatalf("the relay answers a webhook with %d %s", a.Status, a.Body)
		}
	}
	state := t.TempDir()
	return func() string {
		cmd := exec.Command("sh", "-c", h.fill(e.script))
		cmd.Dir = h.Dir
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "H=" + binary, "HOME=" + h.Dir, "XDG_CONFIG_HOME=" + filepath.Join(h.Dir, "config"), "XDG_STATE_HOME=" + state}
		out, _ := cmd.CombinedOutput() // many scripts are meant to fail
		return string(out)
	}
}

func TestEachNameInPullEnvHasItsEffect(t *testing.T) {
	t.Parallel()
	for _, e := range effectsInPullEnv() {
		t.Run(e.name(), func(t *testing.T) {
			t.Parallel()
			h := newHomeWithPrograms(t)
			want := regexp.MustCompile(h.fill(e.want))
			holdsAnyway := e.name() == "HOLDMAIL_PULL_ANY_COMPUTER" && keyfile.ThisComputer().ID == ""
			if got := h.prepare(t, e, "")(); want.MatchString(got) && !holdsAnyway {
				t.Errorf("%s: got %s also without the line:\n%s", e.script, want, got)
			}
			run := h.prepare(t, e, e.line)
			got := run()
			if e.late {
				eventually(t, time.Minute, func() (bool, string) {
					got = run()
					return want.MatchString(got), got
				})
			}
			if !want.MatchString(got) || strings.Contains(got, "pull.env: line") {
				t.Errorf("%s: want %s, and no complaint about the file; got:\n%s", e.script, want, got)
			}
		})
	}
}

// The test misspells each name in the source of the commands, so that it also finds one that is added later.
func TestPullEnvSuggestsOnlyNamesWithAnEffect(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../../home/*.go")
	if err != nil {
		t.Fatal(err)
	}
	below, err := filepath.Glob("../../home/*/*.go")
	if err != nil {
		t.Fatal(err)
	}
	var misspelt strings.Builder
	for _, file := range append(files, below...) {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range regexp.MustCompile(`\b[A-Z]{2}[A-Z_]*[A-Z]\b`).FindAllString(string(source), -1) {
			misspelt.WriteString(name + "X=\n" + name[1:] + "=\n")
		}
	}
	out, _ := runSaved(t, ".config/holdmail/pull.env", misspelt.String(), "$H hook list") // it has no hooks
	suggested, observed := map[string]bool{}, map[string]bool{}
	for _, match := range regexp.MustCompile(`did you mean (\w+)\?`).FindAllStringSubmatch(out, -1) {
		suggested[match[1]] = true
	}
	for _, e := range effectsInPullEnv() {
		observed[e.name()] = true
	}
	if !maps.Equal(suggested, observed) {
		t.Errorf("the warnings suggest\n%s\nwant the names in effectsInPullEnv:\n%s", slices.Sorted(maps.Keys(suggested)), slices.Sorted(maps.Keys(observed)))
	}
}

func TestPullEnvWarnsOfNamesWithoutAnEffect(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"HTTP_PROXY=http://127.0.0.1:1":                         "HTTP_PROXY in ~/.config/holdmail/pull.env: line 1: it has no effect on the connection to the relay",
		"HTTP_PRXY=http://127.0.0.1:1":                          "did you mean HTTPS_PROXY?",
		"http_proxy=http://127.0.0.1:1\nALL_PROXY=127.0.0.1:1":  "",
		"ssl_cert_file=/ca.pem":                                 "did you mean SSL_CERT_FILE?",
		"GOMEMLIMIT=1GiB":                                       "Go reads it before this file",
		"XDG_STATE_HOME=/disk":                                  "it has no effect in this file",
		"ARCHON_ADMIN_API_KEY=1":                                "it has no effect in this file",
		"GOGC=\nAPI_TOKEN=1\nSSL_CERT_DIR=/certs\nno_proxy=lan": "",
	} {
		got, _ := runSaved(t, ".config/holdmail/pull.env", text, "echo a b >hooks; $H hook list --hooks hooks 2>&1 >/dev/null")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

// relayWithFile starts a relay whose settings file is in a home folder, and has text.
func relayWithFile(t *testing.T, home, text string, env ...string) *relay {
	t.Helper()
	file := filepath.Join(home, "holdmail.env")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return startRelay(t, append(env, "HOME="+home, "HOLDMAIL_ENV_FILE="+file)...)
}

func TestTheRelayTrustsTheAuthorityInItsFile(t *testing.T) {
	t.Parallel()
	ca := newCertificateAuthority(t)
	node := serveSignedBy(t, ca, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for line, want := range map[string]int{
		"":                         http.StatusBadGateway,
		"SSL_CERT_FILE=" + ca.File: http.StatusOK,
		"SSL_CERT_FILE=~/ca.pem":   http.StatusOK,
		"SSL_CERT_DIR=$HOME":       http.StatusOK,
	} {
		r := relayWithFile(t, filepath.Dir(ca.File), line, "HOLDMAIL_NODE_URL="+node)
		if a := r.send(t, request{Method: http.MethodGet, Path: "/api/v1/ready"}); a.Status != want || strings.Contains(r.log.String(), "line 1") {
			t.Errorf("%q: got %d, want %d and no complaint about the line:\n%s", line, a.Status, want, r.log)
		}
	}
}

func TestTheRelayWarnsOfALineThatComesTooLateForGo(t *testing.T) {
	t.Parallel()
	r := relayWithFile(t, t.TempDir(), "GOMAXPROCS=2\nGOMEMLIMIT=1GiB\n", "GOMAXPROCS=2") // as systemd passes it
	r.logs(t, "line 2: GOMEMLIMIT has no effect")
	if strings.Contains(r.log.String(), "GOMAXPROCS") {
		t.Errorf("the log complains of a variable that was there at the start:\n%s", r.log)
	}
}
