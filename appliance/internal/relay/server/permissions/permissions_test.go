package permissions

import (
	"bytes"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/mounts"
)

func sandboxMounts() []mounts.Mount {
	return []mounts.Mount{
		{Source: "/", Point: "/", ReadOnly: true},
		{Source: "/systemd/inaccessible/dir", Point: "/home", ReadOnly: true},
		{Source: "/tmp/private", Point: "/tmp"},
		{Source: "/var/lib/private/holdmail", Point: "/var/lib/holdmail"},
		{Source: "/", Point: "/mnt/bad disk", ReadOnly: true, DiskReadOnly: true},
		{Source: "/mail", Point: "/media/ann/mail"},
	}
}

// accessWith returns the access of a relay to which the paths in faults give an error. A closed folder ends with a slash.
func accessWith(c config.Config, service bool, faults map[string]error) access {
	return access{config: c, user: 1234, service: service, mounts: sandboxMounts, permits: func(path string, mode uint32) error {
		for name, err := range faults {
			if path == name && (mode != 0 || err == syscall.ENOENT) || strings.HasSuffix(name, "/") && strings.HasPrefix(path+"/", name) {
				return err
			}
		}
		return nil
	}}
}

func TestAnErrorOfTheStartNamesTheRemedy(t *testing.T) {
	const denied, readOnly = syscall.EACCES, syscall.EROFS
	for _, tt := range []struct {
		name, folder, key, failed string
		service                   bool
		cause                     error
		closed                    string
		want                      string // "" for no advice
	}{
		{"read-only by the sandbox", "/srv/my mail", "", "/srv/my mail/holdmail.db", true, readOnly, "", "run: sudo holdmail setup --data '/srv/my mail'"},
		{"hidden", "/home/ann/mail", "", "/home/ann", true, denied, "/home/", "run: sudo holdmail setup --data /home/ann/mail"},
		{"read-only disk", "/mnt/bad disk/mail", "", "/mnt/bad disk/mail/holdmail.db", true, readOnly, "", ""},
		{"read-only without a sandbox", "/srv/mail", "", "/srv/mail/holdmail.db", false, readOnly, "", ""},
		{"file of the service", stateFolder, "", stateFolder + "/notify.json", true, denied, "", "run: sudo chown -R --reference=/var/lib/holdmail/ /var/lib/holdmail/ &&"},
		{"file of a user", "/srv/mail", "", "/srv/mail/holdmail.db", false, denied, "", "run: sudo chown -R 1234 /srv/mail/ &&"},
		{"folder of the system", "/var/lib", "", "/var/lib/holdmail.db", false, denied, "", "a data folder that nothing else uses"},
		{"closed parent", "/media/ann/mail", "", "/media/ann/mail", true, denied, "/media/ann/", "run: sudo chmod o+x /media/ann &&"},
		{"key of the service", stateFolder, "/etc/key.pem", "/etc/key.pem", true, denied, "", "sudo chgrp holdmail-tls /etc/key.pem &&"},
		{"key of a user", "/srv/mail", "/etc/key.pem", "/etc/key.pem", false, denied, "", "run: sudo chown 1234 /etc/key.pem &&"},
		{"hidden key", stateFolder, "/tmp/key.pem", "/tmp/key.pem", true, syscall.ENOENT, "", "config set HOLDMAIL_TLS_KEY=/var/lib/holdmail/tls-key.pem"},
		{"missing key", stateFolder, "/etc/key.pem", "/etc/key.pem", true, syscall.ENOENT, "", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			faults := map[string]error{tt.failed: tt.cause}
			if tt.closed != "" {
				faults[tt.closed] = denied
			}
			c := config.Config{DataFolder: tt.folder, HTTPS: config.HTTPS{KeyFile: tt.key}}
			cause := &fs.PathError{Op: "open", Path: tt.failed, Err: tt.cause}
			got := accessWith(c, tt.service, faults).explain(cause)
			if !errors.Is(got, cause) || !strings.Contains(got.Error(), tt.want) || (got == cause) != (tt.want == "") {
				t.Errorf("explain = %v; want the advice %q", got, tt.want)
			}
		})
	}
}

func TestTheLogNamesFaultsThatCostDataLater(t *testing.T) {
	folder := t.TempDir()
	if err := os.Mkdir(filepath.Join(folder, "acme"), 0o700); err != nil {
		t.Fatal(err)
	}
	acme := config.Config{Engine: "bolt", DataFolder: folder, HTTPS: config.HTTPS{Domains: []string{"example.org"}}}
	for want, a := range map[string]access{
		"run: sudo holdmail setup --data /tmp/mail": accessWith(config.Config{Engine: "bolt", DataFolder: "/tmp/mail"}, true, nil),
		"run: sudo chown -R 1234 " + folder:         accessWith(acme, false, map[string]error{folder + "/acme": syscall.EACCES}),
		"":                                          accessWith(acme, false, nil),
	} {
		var log bytes.Buffer
		a.warn(slog.New(slog.NewTextHandler(&log, nil)))
		if !strings.Contains(log.String(), want) || (log.Len() == 0) != (want == "") {
			t.Errorf("the log is %q, want %q", &log, want)
		}
	}
}

func TestTheLogNamesAuthoritiesThatTheSandboxHides(t *testing.T) {
	c := config.Config{Engine: "redis", DataFolder: stateFolder, RedisURL: "rediss://:swordfish@nas?caFile=/tmp/redis.pem"}
	a := accessWith(c, true, map[string]error{"/tmp/redis.pem": syscall.ENOENT, "/tmp/ca.pem": syscall.ENOENT})
	a.variables = map[string]string{"SSL_CERT_FILE": "/tmp/ca.pem"}
	var log bytes.Buffer
	a.warn(slog.New(slog.NewTextHandler(&log, nil)))
	for _, want := range []string{"set SSL_CERT_FILE=/var/lib/holdmail/authorities.pem", "set caFile=/var/lib/holdmail/redis-ca.pem in ARCHON_REDIS_URL"} {
		if !strings.Contains(log.String(), want) || strings.Contains(log.String(), "swordfish") {
			t.Errorf("the log is %q; want %q, and no password", &log, want)
		}
	}
}

func TestAContainerNamesNoPathOfItsOwnInACommand(t *testing.T) {
	for _, failed := range []string{"/data/holdmail.db", "/etc/key.pem"} {
		a := accessWith(config.Config{DataFolder: "/data", HTTPS: config.HTTPS{KeyFile: "/etc/key.pem"}}, false, map[string]error{failed: syscall.EACCES})
		a.inContainer = true
		advice := a.advice(&fs.PathError{Op: "open", Path: failed, Err: syscall.EACCES})
		if _, command, _ := strings.Cut(advice, "sudo "); !strings.HasSuffix(command, " 1234 SOURCE") || strings.Contains(command, "/") {
			t.Errorf("%s: got %q, want a command for the source of the mount", failed, advice)
		}
	}
}
