//go:build box && long && docker

package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// guest is a shell on a machine with Docker. The machine has a clone at /holdmail, a wallet of its own, and Caddy in front of
// 127.0.0.1:4236 as https://mail.example.org. "far COMMAND" runs a command on a host of the Internet.
type guest struct {
	t      *testing.T
	disk   string // the folder of the machine
	folder string // where commands begin
}

const guestSetup = `docker import --change 'CMD ["caddy", "run", "--config", "/etc/caddy/Caddyfile"]' /mnt/stand-in.tar stand-in
for name in golang:1.27 debian:stable-slim caddy:2 redis:7; do docker tag stand-in $name; done
DOCKER_BUILDKIT=0 docker build --quiet --tag released /mnt/released
git clone --quiet /mnt/clone /holdmail
ip netns add far
ip link add out type veth peer name eth0 netns far
ip address add 2a00:1122::1/32 dev out nodad; ip -n far address add 2a00:1122:1::2/32 dev eth0 nodad
ip address add 203.0.113.1/24 dev out; ip -n far address add 203.0.113.2/24 dev eth0
ip link set out up; ip -n far link set eth0 up
echo 203.0.113.1 mail.example.org >>/etc/hosts
cp /mnt/mail.crt /etc/ssl/certs/ca-certificates.crt
printf '{\nauto_https off\n}\nmail.example.org:443 {\ntls /mnt/mail.crt /mnt/mail.key\nreverse_proxy 127.0.0.1:4236\n}\n' >/Caddyfile
caddy start --config /Caddyfile >/dev/null 2>&1
/mnt/holdmail identity new --relay http://127.0.0.1:4236`

const guestFunctions = `far() { ip netns exec far "$@"; }
fails() { if "$@"; then echo "this should fail: $*"; exit 1; fi; }
soon() { for _ in $(seq 90); do if "$@"; then return; fi; sleep 2; done; exit 1; }
relay() { docker compose exec -T holdmail holdmail "$@"; }
up() { docker compose up --detach --wait "$@"; }
send() { soon /mnt/holdmail health && /mnt/holdmail send "$(/mnt/holdmail identity show)" "$1"; }
`

func bootGuest(t *testing.T) guest {
	t.Helper()
	g := guest{t, filepath.Join(t.TempDir(), "guest"), "/"}
	t.Cleanup(func() {
		if out, err := exec.Command("./docker-guest", "down", g.disk).CombinedOutput(); err != nil {
			t.Errorf("shutting the guest down: %v\n%s", err, out)
		}
	})
	outside(t, `packaging/test/docker-stand-ins "$2" && packaging/test/docker-guest up "$1" "$2"`, g.disk, t.TempDir())
	g.run(guestSetup)
	return g
}

func (g guest) in(folder string) guest {
	g.folder = folder
	return g
}

// run runs a script that must succeed, and returns its output, which must contain all of want.
func (g guest) run(script string, want ...string) string {
	g.t.Helper()
	out, err := exec.Command("./docker-guest", "run", g.disk, "sh", "-euc", guestFunctions+"cd "+g.folder+"\n"+script).CombinedOutput()
	g.t.Logf("$ %s\n%s", script, out)
	if err != nil {
		g.t.Fatal(err)
	}
	for _, text := range want {
		if !strings.Contains(string(out), text) {
			g.t.Errorf("the output lacks %q", text)
		}
	}
	return string(out)
}

// override writes compose.override.yaml.
func (g guest) override(text string) {
	g.t.Helper()
	g.run("cat >compose.override.yaml <<'END'\n" + text + "\nEND")
}

// login returns a shell on a terminal.
func (g guest) login() session {
	g.t.Helper()
	screen := new(strings.Builder)
	g.t.Cleanup(func() { g.t.Log("the terminal has shown:\n" + screen.String()) })
	return startShell(g.t, screen, "./docker-guest", "run", g.disk, "env", "-C", g.folder, "PS1=[$?] ann$ ", "bash", "--norc")
}

// docs returns the indented examples in a section of a page.
func (g guest) docs(page, title string) (examples []string) {
	g.t.Helper()
	text, err := os.ReadFile("../../docs/" + page)
	_, section, found := strings.Cut(string(text), "\n## "+title+"\n")
	if !found {
		g.t.Fatalf("%s lacks the section %q (%v)", page, title, err)
	}
	section, _, _ = strings.Cut(section, "\n#")
	for _, block := range regexp.MustCompile(`(\n    .*)+`).FindAllString(section, -1) {
		examples = append(examples, strings.ReplaceAll(block, "\n    ", "\n")[1:])
	}
	return examples
}

// line returns the output up to a text, after which the command goes on.
func (s session) line(text string) string {
	s.t.Helper()
	start := s.screen.Len()
	s.pty.SetReadDeadline(time.Now().Add(5 * time.Minute))
	for buffer := make([]byte, 4096); !strings.Contains(s.screen.String()[start:], text); {
		n, err := s.pty.Read(buffer)
		if s.screen.Write(buffer[:n]); err != nil {
			s.t.Fatalf("the terminal does not show %q: %v", text, err)
		}
	}
	return s.screen.String()[start:]
}
