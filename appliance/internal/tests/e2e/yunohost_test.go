//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

func yunohostFile(t *testing.T, name string, replace ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../../../packaging/yunohost", name))
	if err != nil {
		t.Fatal(err)
	}
	return strings.NewReplacer(replace...).Replace(string(text))
}

func putFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestYunoHostNginxPassesOpenPayloadAndWebhooks(t *testing.T) {
	t.Parallel()
	h, program := pairedHome(t, nil, withOpenPayload, "HOLDMAIL_OPENPAYLOAD_LIVE=open"), startProgram(t)
	h.command = func() *exec.Cmd {
		return h.holdmail(tested, "pull", "--relay", h.relay.URL, "--to", program.URL+"/{hook}")
	}
	h.relay.start(t)
	ann, hook := withCacheAt(t, h.relay), h.addHook(t, "door")
	h.start(t, hook)

	port, dir := porttest.Reserved(t), t.TempDir()
	command, text := nginx(t, port, dir, "", yunohostFile(t, "conf/nginx.conf", "http://127.0.0.1:__PORT__", h.relay.URL))
	putFile(t, filepath.Join(dir, "proxy.conf"), text)
	front := frontOf(t, command, port)

	pushed, small := ann.listen(t, front, "", "phone"), ann.envelope(1, nil)
	front.mustRelay(t, "accepted", small)
	wantPushed(t, pushed, small)
	large := ann.envelope(16<<20, nil)
	front.mustRelay(t, "accepted", large[:len(large)-1]+strings.Repeat(" ", 25<<20-len(large))+"}")

	const credentials = "Basic YW5uOnNlY3JldA=="
	front.send(t, request{http.MethodPost, hook, header("Authorization", credentials), "ding"})
	if got := program.await(t, "/door", http.StatusOK, 1)[0].Header.Get("Authorization"); got != credentials {
		t.Errorf("the program gets Authorization: %q, want %q", got, credentials)
	}
}

// yunohostHelpers stand in for those of YunoHost. Like them, ynh_backup only notes a path, which is archived later.
const yunohostHelpers = `set -eu
ynh_backup() { test -e "$1"; echo "$1" >>../declared; }
ynh_restore_everything() { tar -xPf ../declared.tar; }
ynh_exec_as_app() { "$@"; }
ynh_app_setting_set() { echo "$*" >>"$root/app-settings"; }
yunohost() { echo "$*" >>"$root/app-settings"; }
ynh_safe_rm() { rm -r "$1"; }
ynh_die() { echo "$*"; exit 1; }
for name in ynh_print_info ynh_print_warn ynh_script_progression ynh_systemctl ynh_setup_source ynh_config_add_systemd \
	ynh_config_add_nginx systemctl chown; do eval "$name() { :; }"; done
`

// yunohost is a machine with the app, whose files are below root.
type yunohost struct{ root, data string }

// run runs a script of the app in a folder of an archive, and then a command there.
func (y yunohost) run(t *testing.T, script, archive, then string, env ...string) {
	t.Helper()
	paths := []string{"/etc/", y.root + "/etc/", "/usr/share/yunohost/helpers", y.root + "/helpers"}
	putFile(t, y.root+"/helpers", yunohostHelpers)
	for _, folder := range []string{"settings/scripts", "backup"} {
		putFile(t, filepath.Join(archive, folder, "_common.sh"), yunohostFile(t, "scripts/_common.sh", paths...))
	}
	cmd := exec.Command("bash", "-ec", "("+yunohostFile(t, "scripts/"+script, paths...)+"\n)\n"+then)
	cmd.Dir = filepath.Join(archive, "backup")
	cmd.Env = append(env, "PATH="+os.Getenv("PATH"), "app=mail", "domain=example.org", "root="+y.root, "data_dir="+y.data, "install_dir="+y.root+"/app")
	mustRun(t, cmd)
}

func TestYunoHostArchivesARelayUnderLoad(t *testing.T) {
	t.Parallel()
	r, ann, bob := newRelay(t), newWallet(t), newWallet(t)
	y, archive := yunohost{t.TempDir(), r.Dir}, t.TempDir()
	putFile(t, y.root+"/etc/nginx/conf.d/example.org.d/mail.conf", "")
	putFile(t, y.root+"/etc/systemd/system/mail.service", "")
	for _, script := range []string{"install", "upgrade"} {
		y.run(t, script, t.TempDir(), `grep -A 1 -e '--key=protect_against_basic_auth_spoofing --value=false' $root/app-settings | grep -x 'app ssowatconf'; rm $root/app-settings`)
	}
	mustRun(t, exec.Command("install", "-D", binary, y.root+"/app/holdmail"))
	putFile(t, r.Dir+"/owners", ann.DID+"\n"+bob.DID+"\n")
	putFile(t, y.root+"/etc/mail.env", "export HOLDMAIL_MAILBOXES="+r.Dir+"/owners # the family\n")
	for line := range strings.Lines(yunohostFile(t, "conf/systemd.service", "/etc/__APP__", y.root+"/etc/mail")) {
		if setting, ok := strings.CutPrefix(line, "Environment=HOLDMAIL_ENV_FILE="); ok {
			r.Env = append(r.Env, "HOLDMAIL_ENV_FILE="+strings.TrimSpace(setting))
		}
	}
	r.start(t)

	stop := depositAndRemove(t, r, bob)
	defer stop()
	const archives = 5
	for i := range archives {
		if _, err := r.deposit(envelope(1000, fmt.Sprint(i), ann)); err != nil {
			t.Fatal(err)
		}
		archive = t.TempDir()
		y.run(t, "backup", archive, `tar -cPf ../declared.tar -T ../declared; $install_dir/holdmail check mail.db; ! grep "$data_dir" ../declared`)
	}
	stop()
	r.stop(t)
	y.run(t, "backup", t.TempDir(), "$install_dir/holdmail check mail.db")
	y.run(t, "backup", t.TempDir(), "test ! -e mail.db; grep mail.env ../declared", "BACKUP_CORE_ONLY=1")

	mustRun(t, exec.Command("find", y.root, r.Dir, "-mindepth", "1", "-delete"))
	y.run(t, "restore", archive, "test ! -e $data_dir/holdmail.db.archived")
	r.start(t)
	if mail, err := r.fetch(ann); len(mail) != archives || err != nil {
		t.Errorf("after the restore there are %d messages (%v), want %d", len(mail), err, archives)
	}
	if _, err := r.deposit(envelope(1000, "stranger", newWallet(t))); err == nil || !strings.HasPrefix(err.Error(), "403") {
		t.Errorf("mail for a stranger: %v, want 403", err)
	}
}

// depositAndRemove keeps the relay's file changing until stop is called.
func depositAndRemove(t *testing.T, r *relay, w wallet) (stop func()) {
	var g sync.WaitGroup
	done := make(chan struct{})
	g.Go(func() {
		for i := 0; ; i++ {
			ids, err := r.deposit(envelope(50_000, fmt.Sprint(i), w))
			if err == nil && (i > 100 || i%2 == 0) {
				_, err = r.remove(w, ids...)
			}
			if err != nil {
				t.Errorf("during a backup: %v", err)
				return
			}
			select {
			case <-done:
				return
			default:
			}
		}
	})
	return sync.OnceFunc(func() { close(done); g.Wait() })
}
