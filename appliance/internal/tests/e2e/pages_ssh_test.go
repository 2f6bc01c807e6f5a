//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// awaitOutput waits until a process has printed a text.
func (p *process) awaitOutput(t testing.TB, text string) {
	t.Helper()
	eventually(t, 3*time.Minute, func() (bool, string) {
		p.alive(t)
		return strings.Contains(p.log.String(), text), fmt.Sprintf("the output lacks %q:\n%s", text, p.log)
	})
}

// startSSHServer runs sshd on loopback, with new keys, as a user that exists only for it. It returns the configuration file of
// a client that reaches this server under any name, also from another network namespace.
func startSSHServer(t testing.TB) (clientConfig string) {
	t.Helper()
	dir, err := os.MkdirTemp("", "holdmail-ssh-") // only its owner may enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	hostKey, userKey, port := filepath.Join(dir, "host"), filepath.Join(dir, "user"), porttest.Reserved(t)
	for _, key := range []string{hostKey, userKey} {
		mustRun(t, exec.Command(program(t, "ssh-keygen"), "-q", "-t", "ed25519", "-N", "", "-f", key))
	}
	mustRun(t, exec.Command("chown", "-R", "64999", dir))
	passwd := filepath.Join(dir, "passwd")
	if err := os.WriteFile(passwd, []byte("visitor:*:64999:64999::/:/bin/false\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	const asVisitor = `mount --bind "$0" /etc/passwd; exec setpriv --reuid 64999 --regid 64999 --clear-groups --pdeathsig keep "$@"`

	server := process{command: func() *exec.Cmd {
		return exec.Command("unshare", "--mount", "sh", "-ec", asVisitor, passwd,
			program(t, "/usr/sbin/sshd"), "-D", "-e", "-f", os.DevNull, "-h", hostKey, "-o", "ListenAddress 127.0.0.1:"+port, "-o", "PidFile none",
			"-o", "AuthorizedKeysFile "+userKey+".pub", "-o", "StrictModes no", "-o", "AuthenticationMethods publickey", "-o", "LoginGraceTime 0")
	}}
	server.spawn(t)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("sshd wrote:\n%s", server.log)
		}
	})
	server.awaitOutput(t, "Server listening")
	return savedAs(t, "config", fmt.Appendf(nil, `
ProxyCommand nsenter --net=/proc/%d/ns/net %s nc 127.0.0.1 %s
User visitor
IdentityFile %s
IdentityAgent none
UserKnownHostsFile %s/known
StrictHostKeyChecking accept-new
BatchMode yes
SessionType none
ExitOnForwardFailure yes
LogLevel DEBUG
`, server.cmd.Process.Pid, program(t, "busybox"), port, userKey, dir))
}

// The browser is on a machine with a loopback of its own, where the command that holdmail prints is the only way to a page.
func TestEachLocalPageOpensThroughSSH(t *testing.T) {
	t.Parallel()
	config, laptop := startSSHServer(t), twoMachines(t).onClient
	inEachBrowser(t, func(t *testing.T, browser string) {
		b := openTab(t, laptop, browser)
		open := func(t *testing.T, printed string) {
			t.Helper()
			_, words, _ := strings.Cut(regexp.MustCompile(`ssh -L .*`).FindString(printed), " ")
			tunnel := process{command: func() *exec.Cmd {
				return onMachine(laptop, exec.Command(program(t, "ssh"), append([]string{"-F", config}, strings.Fields(words)...)...))
			}}
			tunnel.spawn(t)
			tunnel.awaitOutput(t, "Entering interactive session")
			b.do(t, "open", regexp.MustCompile(`http://\S+#\S+`).FindString(printed))
		}

		t.Run("inbox", func(t *testing.T) {
			_, ann, ben := annAndBen(t)
			ben.must(t, "send", "Ann", "through the tunnel")
			_, f := ann.inbox(t)
			f.prints(t, "ssh -L")
			open(t, f.printed.String())
			b.chooseRow(t, "through the tunnel")
		})

		t.Run("status", func(t *testing.T) {
			r := startRelay(t, "HOLDMAIL_PAGE=127.0.0.1:"+porttest.Reserved(t))
			ann := newPenPal(t).at(t, r.URL)
			ann.must(t, "send", string(ann.DID), "waits")
			open(t, mustRun(t, r.command("page")))
			b.sees(t, "#mailboxes", "in 1 mailbox")
		})

		t.Run("webhooks", func(t *testing.T) {
			h, site := pairedHome(t, nil), startProgram(t)
			h.relay.start(t)
			path := h.addHook(t, "orders", "--to", site.URL+"/orders")
			h.command = func() *exec.Cmd { return h.holdmail(tested, "pull", "--relay", h.relay.URL) }
			h.start(t, path)
			h.deliver(t, path, "through the tunnel")
			site.await(t, "/orders", http.StatusOK, 1)

			page := process{command: func() *exec.Cmd {
				cmd := h.holdmail(tested, "hook", "page")
				cmd.Env = append(cmd.Env, "BROWSER=", "DISPLAY=", "WAYLAND_DISPLAY=", "HOLDMAIL_PULL_RELAY="+h.relay.URL)
				return cmd
			}}
			page.spawn(t)
			page.awaitOutput(t, "ssh -L")
			open(t, page.log.String())
			b.sees(t, "#rows", "orders", "200")
		})
	})
}
