//go:build slow

package e2e

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

func TestAnUnnamedVolumeAndAnUntrustedProxyGetHints(t *testing.T) {
	t.Parallel()
	random := strings.Repeat("5e", 32)
	for volume, want := range map[string]bool{random + "/_data": true, random: true, "docker_mail/_data": false, "mail-" + random + "/_data": false} {
		r, source := newRelay(t, "HOLDMAIL_TRUSTED_PROXIES=172.16.0.0/12"), filepath.Join(t.TempDir(), "volumes", volume)
		mustRun(t, exec.Command("mkdir", "-p", source, r.Dir))
		r.Run = append([]string{"unshare", "-m", "sh", "-ec", `mount --bind "$0" "$HOLDMAIL_DATA"; exec "$@"`, source}, r.Run...)
		r.start(t)
		mustRun(t, exec.Command("curl", "-fsS", "--noproxy", "*", "-H", "X-Forwarded-For: 203.0.113.9", r.URL+"/health"))
		r.logs(t, "add 127.0.0.1 to HOLDMAIL_TRUSTED_PROXIES")
		said, _, _ := outcomeOf(t, r.command("doctor", "relay"))
		risk := r.Dir + " is in a volume without a name"
		if strings.Contains(said, "hint  "+risk) != want || strings.Contains(r.log.String(), `WARN msg="`+risk) != want {
			t.Errorf("%s: want a hint and a warning: %v; got\n%s%s", volume, want, said, r.log)
		}
		if !strings.Contains(said, "hint  127.0.0.1 sends forwarding headers") {
			t.Errorf("doctor does not name the proxy:\n%s", said)
		}
	}
}

func TestSecretsMayBeOpenToAGroupOfTheContainer(t *testing.T) {
	t.Parallel()
	home, r := t.TempDir(), newRelay(t)
	run := func(volume string, args ...string) string {
		cmd := r.command(args...)
		cmd.Env = append(cmd.Env, "HOME="+home, "XDG_CONFIG_HOME="+home, "XDG_STATE_HOME="+home, "HOLDMAIL_PULL_RELAY="+r.URL,
			"KUBERNETES_SERVICE_HOST=pod.invalid", "HOLDMAIL_DATA="+volume)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Groups: []uint32{2000}}}
		cmd.Stdin = strings.NewReader("the secret of the hook\n")
		stdout, stderr, _ := outcomeOf(t, cmd)
		return stdout + stderr
	}
	r.Env = append(r.Env, "CONCH_RELAY_SETUP="+regexp.MustCompile(`hm1\.\S+`).FindString(run(home, "pair")))
	r.start(t)
	run(home, "identity", "new", "--relay", r.URL)
	t.Log(run(home, "hook", "new", "app", "--verify", "github", "--to", "exec:/bin/true"))
	for _, tt := range []struct {
		volume, group, mode string
		warnings, refusals  int
	}{
		{home, "2000", "600", 0, 0}, {home, "2000", "660", 3, 0}, {home, "0", "640", 3, 0},
		{home, "3000", "640", 0, 2}, {home, "2000", "664", 0, 2}, {"", "2000", "640", 0, 2},
	} {
		mustRun(t, exec.Command("find", home, "-type", "f", "-exec", "chgrp", tt.group, "{}", "+", "-exec", "chmod", tt.mode, "{}", "+"))
		said := run(tt.volume, "read") + run(tt.volume, "doctor", "home")
		if strings.Count(said, "open to a group") != tt.warnings || strings.Count(said, "other users can") != tt.refusals {
			t.Errorf("want %+v, got\n%s", tt, said)
		}
	}
}
