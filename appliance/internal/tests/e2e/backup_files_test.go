//go:build slow

package e2e

import (
	"bytes"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// Some features exclude each other, so three relays share them.
func TestEveryFileOfARelayHasARowAndComesBack(t *testing.T) {
	t.Parallel()
	t.Run("notifications", func(t *testing.T) {
		i := newInternet(t)
		i.stop(t)
		ann := newWallet(t)
		owners := newTextFile(t, "friends", "*\n")
		settings := i.useSettings(t, "HOLDMAIL_PUBLIC_URL=https://relay.invalid", "HOLDMAIL_MAILBOXES="+owners, "SSL_CERT_FILE="+i.ca.File, withOpenPayload)
		i.start(t)
		pushes := make(chan push, 10)
		serveTLS(t, i.cable.listen(t, farHost+":443"), i.ca.issue(t, farHost), pushService(pushes, unifiedPush))
		target := "https://" + farHost + "/upwFx3?up=1"
		i.notify(t, ann, extra{"url": target})
		code, _, _ := strings.Cut(awaitPush(t, i.relay, pushes).text, " ")
		i.notify(t, ann, extra{"url": target, "code": code})
		mustDeposit(t, i.relay, envelope(700, "mail", ann))
		checkFiles(t, i.relay, settings, "holdmail.db", "notify.json", "traffic.json", "store.txt", "backup.json", "backup.id", "owners", "authorities.pem")
	})
	t.Run("ACME", func(t *testing.T) {
		r := newACMERelay(t)
		r.useACMEServer(t, startACME(t, acmeOptions{tlsPort: portOf(t, r), httpPort: porttest.Reserved(t), life: usualLife}))
		settings := r.useSettings(t)
		r.start(t)
		checkFiles(t, r, settings, "acme", "acme-ca.pem")
	})
	t.Run("Sentinel and certificate files", func(t *testing.T) {
		ca, masterPort, port := newCertificateAuthority(t), redistest.FreePort(t), redistest.FreePort(t)
		p := ca.issue(t)
		redistest.New(t, "--tls-port", masterPort, "--bind", "127.0.0.1", "--tls-auth-clients", "no",
			"--tls-cert-file", p.Chain, "--tls-key-file", p.Key, "--tls-ca-cert-file", ca.File).Start(t)
		for _, port := range []string{port, redistest.FreePort(t)} {
			redistest.StartSentinel(t, masterPort, "port 0", "tls-port "+port, "tls-replication yes", "tls-auth-clients no",
				"tls-cert-file "+p.Chain, "tls-key-file "+p.Key, "tls-ca-cert-file "+ca.File)
		}
		r := newRelay(t, "HOLDMAIL_TLS_CERT="+p.Chain, "HOLDMAIL_TLS_KEY="+p.Key, "ARCHON_DIDCOMM_DB=redis",
			"ARCHON_REDIS_URL=rediss-sentinel://127.0.0.1:"+port+"/0?sentinelPassword=sentinel%20secret&caFile="+ca.File+"#mail")
		r.overTLS(ca.pool(), "127.0.0.1")
		settings := r.useSettings(t)
		r.launch(t)
		r.await(t, http.StatusOK)
		eventually(t, time.Minute, func() (bool, string) {
			_, err := os.Stat(filepath.Join(r.Dir, "sentinels.json"))
			return err == nil, "the Sentinels are not saved\n" + r.log.String()
		})
		checkFiles(t, r, settings, "sentinels.json", "tls-cert.pem", "tls-key.pem", "redis-ca.pem")
	})
}

// useSettings gives the relay a settings file with the given lines, and returns its path.
func (r *relay) useSettings(t *testing.T, lines ...string) string {
	t.Helper()
	file := newTextFile(t, "holdmail.env", strings.Join(lines, "\n")+"\n")
	r.Env = append(r.Env, "HOLDMAIL_ENV_FILE="+file)
	return file
}

// newTextFile writes a file in a new folder, and returns its path.
func newTextFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// checkFiles backs up a running relay, stops it, and restores it elsewhere. Every file in both folders must have a row, and
// every needed file must come back or be named as missing. The relay must have the files in want.
func checkFiles(t *testing.T, r *relay, settings string, want ...string) {
	t.Helper()
	key, err := wholebackup.NewRecoveryKey()
	if err != nil {
		t.Fatal(err)
	}
	disk, restored := t.TempDir(), t.TempDir()
	printed := mustRun(t, r.command("backup", "--env-file", settings, "--recipient", string(key.Public()), disk))
	_, missing, _ := strings.Cut(printed, "Not in the backup:")
	r.stop(t)

	newSettings := newTextFile(t, "holdmail.env", "")
	restore := exec.CommandContext(t.Context(), binary, "restore", "--env-file", newSettings, disk)
	restore.Env, restore.Stdin = []string{"HOLDMAIL_DATA=" + restored}, strings.NewReader(key.Secret())
	mustRun(t, restore)

	for _, folder := range []string{r.Dir, restored} {
		entries, err := os.ReadDir(folder)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			if !slices.ContainsFunc(relayfile.All(), func(f relayfile.File) bool { return f.Name == e.Name() }) {
				t.Errorf("%s has no row in relayfile.All", filepath.Join(folder, e.Name()))
			}
		}
	}
	before, after := pathsOfFiles(t, r.Dir, settings, r.Env), pathsOfFiles(t, restored, newSettings, nil)
	for _, f := range relayfile.All() {
		was, now := before[f.Name], after[f.Name]
		switch {
		case was == "" && slices.Contains(want, f.Name):
			t.Errorf("the relay has no %s", f.Name)
		case was == "", !f.Needed, strings.Contains(missing, "  "+f.Label+" ("):
		case now != filepath.Join(restored, f.Name):
			t.Errorf("%s is restored as %q, want it in the data folder or named as missing:\n%s", was, now, printed)
		case f.Name != config.DatabaseName && !bytes.Equal(contentBelow(t, was), contentBelow(t, now)):
			t.Errorf("%s differs from %s", now, was)
		}
	}
}

// pathsOfFiles returns the paths of the files that a relay has, by the names of their rows.
func pathsOfFiles(t *testing.T, folder, settings string, environ []string) map[string]string {
	t.Helper()
	environ = slices.Concat(environ, envfile.Variables(string(contentBelow(t, settings))), []string{"HOLDMAIL_DATA=" + folder})
	c, _, err := config.Load(config.Flags{}, environ)
	if err != nil {
		t.Fatal(err)
	}
	paths := map[string]string{}
	for _, f := range relayfile.All() {
		path := filepath.Join(folder, f.Name)
		if f.Setting != "" {
			path = f.Path(c, installed.ParseVariables(environ))
		}
		if _, err := os.Stat(path); err == nil {
			paths[f.Name] = path
		}
	}
	return paths
}

// contentBelow returns the content of a file, or of all files below a folder.
func contentBelow(t *testing.T, top string) (content []byte) {
	t.Helper()
	err := filepath.WalkDir(top, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		content = append(content, text...)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return content
}
