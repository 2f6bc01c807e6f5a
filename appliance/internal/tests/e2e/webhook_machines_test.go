//go:build slow

package e2e

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// onMachine runs a command of the home computer with a machine id.
func (h *homeComputer) onMachine(t testing.TB, id string, args ...string) (printed string, err error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "machine-id")
	if err := os.WriteFile(file, []byte(strings.Repeat(id, 32)+"\n"), 0o444); err != nil {
		t.Fatal(err)
	}
	script := `[ -e /etc/machine-id ] || { mount -t tmpfs none /etc && touch /etc/machine-id; }; mount --bind "$0" /etc/machine-id && exec "$@"`
	out, err := h.holdmail("unshare", append([]string{"--mount", "sh", "-c", script, file, binary}, args...)...).CombinedOutput()
	return string(out), err
}

func TestCopyOfAPairingFetchesNothingUntilItIsAdopted(t *testing.T) {
	t.Parallel()
	p, h := startProgram(t), pairedHome(t, []string{"--any-computer"}) // as an earlier release has left it
	h.relay.start(t)
	pull := []string{"pull", "--once", "--relay", h.relay.URL, "--to", p.URL + "/{hook}"}
	must := func(machine string, args ...string) {
		t.Helper()
		if out, err := h.onMachine(t, machine, args...); err != nil {
			t.Fatalf("%v on machine %q: %v\n%s", args, machine, err, out)
		}
	}
	refused := func(machine string, args ...string) {
		t.Helper()
		if out, err := h.onMachine(t, machine, args...); err == nil || !strings.Contains(out, "pair --adopt") {
			t.Fatalf("%v on machine %q: %v\n%s", args, machine, err, out)
		}
	}
	known := h.addHook(t, "known")
	must("", pull...)
	must("a", pull...)
	h.deliver(t, known, "x")
	unknown := h.addHook(t, "unknown")
	refused("b", pull...)
	refused("b", append(pull, "--offline")...) // as hook replay runs it
	refused("b", "doctor", "home", "--relay", h.relay.URL)
	if a := h.deliver(t, unknown, "x"); a.Status != http.StatusNotFound || h.depth(t) != 1 {
		t.Errorf("a hook of the other computer answers %d, and %d deliveries wait; want 404 and 1", a.Status, h.depth(t))
	}
	must("b", "pair", "--adopt")
	must("b", pull...)
	p.await(t, "/known", http.StatusOK, 1)
	refused("a", pull...)
	must("c", append(pull, "--any-computer")...)
	must("", pull...)

	key := filepath.Join(t.TempDir(), "key")
	must("a", "pair", "--file", key)
	refused("b", append(pull, "--key", key)...)
}

// The commands of the page run beside the relay that the README has installed, on a machine of their own.
func TestTryItOnOneComputer(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../../docs/webhooks-home.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Try it on one computer\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var commands []string
	for _, found := range regexp.MustCompile(`(?m)^    (?:\$ )?((?:.*\\\n)*.*(?:holdmail|curl) .*)$`).FindAllStringSubmatch(section, -1) {
		commands = append(commands, found[1])
	}
	if len(commands) != 5 {
		t.Fatalf("the section has the commands %q, want pair, serve, hook new, pull and curl", commands)
	}
	machine, home := newNetwork(t).relay, t.TempDir()
	shell := func(script string) *exec.Cmd {
		cmd := exec.Command("ip", "netns", "exec", machine, "bash", "-c", script)
		cmd.Env = []string{"HOME=" + home, "TMPDIR=" + home, "PATH=" + filepath.Dir(binary) + ":" + os.Getenv("PATH")}
		return cmd
	}
	run := func(script, want string, running ...*process) (printed string) {
		t.Helper()
		eventually(t, time.Minute, func() (bool, string) {
			for _, p := range running {
				p.alive(t)
			}
			out, err := shell(script).CombinedOutput()
			printed = strings.TrimSpace(string(out))
			return err == nil && strings.Contains(printed, want), script + "\n" + printed
		})
		return printed
	}
	start := func(script string) *process {
		p := &process{command: func() *exec.Cmd { return shell(script) }}
		p.spawn(t)
		return p
	}
	installed := start("holdmail serve")
	run("holdmail health", "", installed)
	run(commands[0], "hm1.")
	relay := start(commands[1])
	url := regexp.MustCompile(`http\S+/hooks/\S+`).FindString(run(commands[2], "/hooks/"))
	pull := start(commands[3])
	run(regexp.MustCompile(`http\S+`).ReplaceAllString(commands[4], url), "hello", installed, relay, pull)
}
