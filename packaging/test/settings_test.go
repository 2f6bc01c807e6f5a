//go:build box && long

package test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// randomSettings returns a file of which most lines begin like an assignment.
func randomSettings(r *rand.Rand) (text string) {
	parts := []string{"a", "1", "b", "/", " ", "\t", "#", " #", ";", "=", `"`, `"`, "'", "'", `\`, "$", "`", "é", "\n", "\\\n", "\r\n"}
	starts := []string{"A=", "B=", " C = ", `A="`, "B='", "export C=", "#", "", "\ufeffA="}
	for range 1 + r.IntN(3) {
		text += starts[r.IntN(len(starts))]
		for range r.IntN(7) {
			text += parts[r.IntN(len(parts))]
		}
		text += "\n"
	}
	return text
}

// beyondSystemd matches the files in which the reader may know more than systemd. Its versions differ on a comment that ends
// in a backslash.
var beyondSystemd = regexp.MustCompile("export|\ufeff|\\s#|\r|[#;].*\\\\\n")

// settingsReader builds the program that reads a settings file as the relay does.
func settingsReader(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "readsettings")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", program, "../../appliance/internal/tests/readsettings").CombinedOutput(); err != nil {
		t.Fatalf("building readsettings: %v\n%s", err, out)
	}
	return program
}

// environWith returns the variables A, B and C of a relay that gets some from systemd and then reads the file.
func environWith(t *testing.T, reader, file string, passed []string) (environ []string, hasProblems bool) {
	t.Helper()
	var read struct {
		Environ     []string
		HasProblems bool
	}
	out, err := exec.CommandContext(t.Context(), reader, append([]string{file}, passed...)...).CombinedOutput()
	if err == nil {
		err = json.Unmarshal(out, &read)
	}
	if err != nil {
		t.Fatalf("reading %s: %v\n%s", file, err, out)
	}
	return slices.DeleteFunc(read.Environ, func(v string) bool { return !isABC(v) }), read.HasProblems
}

var isABC = regexp.MustCompile(`^[ABC]=`).MatchString

func compareWithSystemd(t *testing.T, b box) {
	r, texts := rand.New(rand.NewPCG(5, 6)), make([]string, 150)
	for i := range texts {
		texts[i] = randomSettings(r)
		b.write(t, fmt.Sprintf("root/files/%d", i), texts[i])
	}
	b.run(t, `for f in /root/files/*; do systemd-run --quiet --wait -p EnvironmentFile=$f -p StandardOutput=file:$f.env env -0; done`)
	reader, equal := settingsReader(t), 0
	for i, text := range texts {
		file := b.path(fmt.Sprintf("root/files/%d", i))
		out, err := os.ReadFile(file + ".env")
		if err != nil {
			t.Fatal(err)
		}
		passed := slices.DeleteFunc(strings.Split(string(out), "\x00"), func(v string) bool { return !isABC(v) })
		slices.Sort(passed)
		alone, hasProblems := environWith(t, reader, file, nil)
		if !beyondSystemd.MatchString(text) && !hasProblems {
			if equal++; !slices.Equal(alone, passed) {
				t.Errorf("%q is %q, and for systemd %q", text, alone, passed)
			}
		}
		// What systemd makes of a line must not pass for a variable that overrides the file.
		service, _ := environWith(t, reader, file, passed)
		if slices.ContainsFunc(alone, func(v string) bool { return !slices.Contains(service, v) }) {
			t.Errorf("%q is %q for a command, and %q for the service", text, alone, service)
		}
	}
	if equal < 20 {
		t.Errorf("only %d files have systemd's syntax", equal)
	}
}

const (
	settingsFile = "/etc/holdmail/holdmail.env"
	isClosed     = "holdmail selftest | grep 'a closed relay refuses it'"
)

func TestTheServiceReadsItsSettingsAsTheyAreTyped(t *testing.T) {
	onEachRelease(t, func(t *testing.T, b box) {
		compareWithSystemd(t, b)
		install(t, b)
		b.run(t, "rm "+settingsFile+"; systemctl restart holdmail; "+selftest)

		// Only root can read this file, and systemd finds nothing in it.
		b.run(t, `umask 077; printf '\357\273\277export HOLDMAIL_MAILBOXES=did:web:ann.example # Ann\r\n ARCHON_DIDCOMM_PORT=4300 # free\r\n' >`+settingsFile+`
systemctl restart holdmail; `+isClosed+`
holdmail config | grep '^ARCHON_DIDCOMM_PORT=4300 .*holdmail.env, line 2$'
iconv -f UTF-8 -t UTF-16 <`+settingsFile+` >/root/wide; cp /root/wide `+settingsFile+`; systemctl restart holdmail; `+isClosed+`
holdmail config unset HOLDMAIL_MAILBOXES ARCHON_DIDCOMM_PORT; grep -x '# Ann' `+settingsFile+`; test "$(stat -c %a `+settingsFile+`)" = 600`)
		b.fails(t, "holdmail config set 'HOLDMAIL_DATA=~/mail'", "no home folder")

		// The relay keeps the mail that is where systemd's reading has put it, also during an upgrade.
		deposit(t, b)
		b.run(t, "echo 'export HOLDMAIL_DATA=/srv/mail' >>"+settingsFile+"; cd /root/holdmail; "+newer+"sh install.sh; test -s /var/lib/holdmail/holdmail.db.backup")
		b.fails(t, "holdmail doctor", "systemd reads HOLDMAIL_DATA differently")
		b.run(t, "holdmail config unset HOLDMAIL_DATA")

		// A change with which the relay does not start is undone.
		before := b.run(t, "cat "+settingsFile)
		b.fails(t, "holdmail config set ARCHON_BIND_ADDRESS=192.0.2.7 ARCHON_DIDCOMM_PORT=80", "cannot assign requested address")
		if after := b.run(t, "test ! -e /etc/systemd/system/holdmail.service.d/ports.conf; cat "+settingsFile); after != before {
			t.Errorf("the settings are now\n%s", after)
		}
		b.run(t, "holdmail config set ARCHON_DIDCOMM_PORT=80; curl -fs http://127.0.0.1/health")
		fetch(t, b, "")
	})
}

// pebble starts Let's Encrypt's server for tests, which looks for challenges on port 443.
const pebble = `mkdir -m 0755 /etc/pebble; cd /etc/pebble; echo 127.0.0.1 mail.example.org >>/etc/hosts
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out ca -subj /CN=ca -addext subjectAltName=IP:127.0.0.1
echo '{"pebble":{"listenAddress":"127.0.0.1:14000","certificate":"ca","privateKey":"key","tlsPort":443,"httpPort":80}}' >config
systemd-run --quiet --same-dir -E PEBBLE_VA_NOSLEEP=1 -E PEBBLE_WFE_NONCEREJECT=0 /root/pebble -config config`

// bootWithPebble boots a Debian whose relay orders its certificates from Pebble.
func bootWithPebble(t *testing.T) box {
	t.Helper()
	b := boot(t, "bookworm", "openssl")
	build := exec.CommandContext(t.Context(), "go", "build", "-C", "../../appliance/internal/tests/e2e/acme", "-o", b.path("root/pebble"), "github.com/letsencrypt/pebble/v2/cmd/pebble")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building Pebble: %v\n%s", err, out)
	}
	install(t, b)
	b.run(t, pebble)
	b.await(t, recovery, "curl -fs --cacert /etc/pebble/ca https://127.0.0.1:14000/dir")
	b.run(t, "holdmail config set HOLDMAIL_ACME_DIRECTORY=https://127.0.0.1:14000/dir HOLDMAIL_ACME_CA=/etc/pebble/ca")
	return b
}

func TestCommonSetUpsNeedNoEditor(t *testing.T) {
	t.Parallel()
	b := bootWithPebble(t)

	// Nothing leads port 443 to the relay, so it returns to plain HTTP. Then something does.
	b.fails(t, "holdmail setup --https mail.example.org --accept-terms", "the old settings are back")
	b.fails(t, "holdmail setup --https mail.example.org --accept-terms", "Cloudflare's proxy")
	b.run(t, "curl -fs http://127.0.0.1:4236/health; systemd-run --quiet /bin/busybox nc -ll -p 443 -e /bin/busybox nc 127.0.0.1 4236")
	b.run(t, "holdmail setup --https mail.example.org --accept-terms | grep PASS; sed -i /mail.example.org/d /etc/hosts; holdmail health")

	// The domain leads nowhere now, as behind a router. Commands find the relay all the same.
	deposit(t, b)
	b.run(t, `export HOME=/root; holdmail setup --close "$(holdmail identity show)" | grep 'closed: it keeps mail for 1 owner'; `+isClosed+`; holdmail policy show`)
	fetch(t, b, "")
	b.run(t, `for home in /root/a /root/b /root/a; do holdmail setup --home "$(HOME=$home holdmail pair --show || HOME=$home holdmail pair)" >/root/said; done
grep 'home computers in all: 2' /root/said; grep 'pair --relay https://mail.example.org' /root/said`)
}

func TestCommandsFindTheRelayOfAUser(t *testing.T) {
	t.Parallel()
	b := boot(t, "trixie")
	b.run(t, "useradd --create-home ann; loginctl enable-linger ann")
	b.runAs(t, "ann", unpackHere+`sh install.sh; PATH=$HOME/.local/bin:$PATH
holdmail config set 'HOLDMAIL_DATA=~/my mail' ARCHON_DIDCOMM_PORT=4300; test -s ~/'my mail/holdmail.db'
holdmail selftest | grep :4300; holdmail setup --close did:web:ann.example; holdmail mailbox allow did:web:bob.example
systemctl --user stop holdmail; holdmail backup mail.db; holdmail restore mail.db; systemctl --user start holdmail; `+isClosed)
	const sudo = "HOME=/root SUDO_USER=ann /home/ann/.local/bin/holdmail "
	b.run(t, sudo+"status | grep '/home/ann/my mail'")
	b.fails(t, sudo+"config set HOLDMAIL_LOG_LEVEL=warn", "without sudo")
}
