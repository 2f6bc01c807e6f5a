//go:build slow

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// nginx returns the command that runs nginx on a port, and its configuration, which must be in the file proxy.conf
// of dir. inHTTP and inServer are the contents of these blocks.
func nginx(t testing.TB, port, dir, inHTTP, inServer string) (command *exec.Cmd, configuration string) {
	t.Helper()
	return exec.Command(program(t, "nginx"), "-p", dir, "-c", "proxy.conf"), `
daemon off;
master_process off;
pid nginx.pid;
error_log stderr;
events {}
http {
	access_log off;
` + inHTTP + `
	server {
		listen ` + port + `;
` + inServer + `
	}
}`
}

// caddy is nginx for Caddy. The site mail.example.org is then on the port.
func caddy(t testing.TB, port, dir, site string) (command *exec.Cmd, configuration string) {
	t.Helper()
	command = exec.Command(program(t, "caddy"), "run", "--adapter", "caddyfile", "--config", filepath.Join(dir, "proxy.conf"))
	command.Env = append(os.Environ(), "XDG_DATA_HOME="+dir, "XDG_CONFIG_HOME="+dir)
	return command, "{\n\tadmin off\n}\n" + strings.ReplaceAll(site, "mail.example.org", "http://:"+port)
}
