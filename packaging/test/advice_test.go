//go:build box

package test

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// asContainer runs the program as the image does: alone in its root folder, as its user, and with its variables. Ann's
// holdmail stands for docker exec, and the script docker for the engine.
const asContainer = `sudo mkdir -p /srv/image/proc /srv/image/dev /srv/image/data; sudo cp holdmail /srv/image; sudo chown 65532 /srv/image/data
sudo install -D -m 644 /etc/hosts /srv/image/etc/hosts
sudo mount --bind /srv/image /srv/image; sudo mount --rbind /proc /srv/image/proc; sudo mount --rbind /dev /srv/image/dev
install -D /dev/stdin ~/.local/bin/holdmail <<'END'
#!/bin/sh
exec sudo env -i HOME=/ PATH=/ HOLDMAIL_DATA=/data /usr/sbin/chroot --userspec 65532:65532 /srv/image /holdmail "$@"
END
install /dev/stdin ~/.local/bin/docker <<'END'
#!/bin/sh
case $1 in
start) exec sudo systemd-run --quiet --collect --unit container ~/.local/bin/holdmail serve ;;
logs) exec sudo journalctl --unit container ;;
*) exec sudo systemctl "$1" container ;;
esac
END
docker start`

// inOwnTerminal keeps a command running after the script has ended.
const inOwnTerminal = `systemd-run --user --quiet --collect --unit terminal env -i HOME="$HOME" PATH="$PATH" `

// operator is ann, who does what holdmail advises.
type operator struct {
	t       *testing.T
	b       box
	restart string // what puts a change in force, if no service does that
}

func (o operator) run(script string) string {
	o.t.Helper()
	return o.b.runAs(o.t, "ann", "PATH=~/.local/bin:$PATH; cd ~/holdmail; "+script)
}

func (o operator) awaitRelay() {
	o.t.Helper()
	o.b.await(o.t, recovery, "curl -fsS localhost:4236/health")
}

// hint returns the part of a command's output that matches a pattern, or "".
func (o operator) hint(command, pattern string) string {
	o.t.Helper()
	return regexp.MustCompile(pattern).FindString(o.run(command + " || true"))
}

var (
	advisedCommand = regexp.MustCompile(`(sudo )?(sh install\.sh|(systemctl|journalctl) [-a-z ]+? holdmail|docker \w+ CONTAINER|` +
		`holdmail (serve|(tor|setup|backup|mailbox allow)( --\w+| FOLDER| did:\S+| hm1\S+)+))`)
	advisedPage = regexp.MustCompile(`docs/\w+\.md`)
)

// follow runs each command in a hint, and checks that the pages exist to which it points. It reports whether it has run any.
func (o operator) follow(hint string) bool {
	o.t.Helper()
	o.t.Log(hint)
	hint, _, _ = strings.Cut(hint, "let cron run") // that is not for a terminal
	commands, pages := advisedCommand.FindAllString(hint, -1), advisedPage.FindAllString(hint, -1)
	if len(commands)+len(pages) == 0 {
		o.t.Fatalf("the hint %q has no advice", hint)
	}
	for _, page := range pages {
		if _, err := os.Stat("../../" + page); err != nil {
			o.t.Error(err)
		}
	}
	complete := strings.NewReplacer(
		"holdmail serve", inOwnTerminal+"holdmail serve",
		"--home hm1", "--home hm1", "--home", `--home "$(holdmail pair --show)"`,
		"--backups FOLDER", "--backups /srv/backups --same-disk", "FOLDER", "~",
		"tor --write", "tor --write --wait 5 2>&1 | tee /dev/stderr | grep 'has no network'", // its last step needs the Internet
	)
	for _, command := range commands {
		o.run(complete.Replace(command))
	}
	return len(commands) > 0
}

// wantGone checks that a command no longer gives a hint, once the relay runs with its new settings.
func (o operator) wantGone(command, pattern string) {
	o.t.Helper()
	o.awaitRelay()
	o.run(o.restart)
	o.awaitRelay()
	if hint := o.hint(command, pattern); hint != "" {
		o.t.Errorf("after its advice, %s still says: %s", command, hint)
	}
}

func (o operator) mend(command, pattern string) {
	o.t.Helper()
	o.follow(o.hint(command, pattern))
	o.wantGone(command, pattern)
}

func TestTheAdviceWorksOnEachInstallation(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ name, install, holdmail, stop, restart string }{
		{"system", "sudo sh install.sh", "sudo holdmail", "sudo systemctl stop holdmail", ""},
		{"user", "sh install.sh --run", "holdmail", "systemctl --user stop holdmail", ""},
		{"container", asContainer, "holdmail", "docker stop", "docker restart"},
		{"hand", "sh install.sh --prefix ~/.local; " + inOwnTerminal + "holdmail serve", "holdmail", "systemctl --user stop terminal", "systemctl --user restart terminal"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			o := operator{t, boot(t, "bookworm", "tor"), tt.restart}
			o.b.write(t, "etc/sudoers.d/ann", "ann ALL=NOPASSWD:ALL\n")
			o.b.run(t, `useradd --create-home --groups adm ann; loginctl enable-linger ann
tar -xzf $DIST/holdmail-linux-amd64.tar.gz -C /home/ann; chown -R ann: /home/ann`)
			o.run(tt.install)
			o.awaitRelay()
			if got := o.hint(tt.holdmail+" status --json", `"installation": *"\w+`); !strings.HasSuffix(got, tt.name) {
				t.Errorf("the relay reports %q", got)
			}

			o.run(o.hint("holdmail config list", `(sudo )?holdmail config show`) + " | grep HOLDMAIL_DATA")
			start := o.hint("holdmail start", `to start the relay: .*`)
			o.run(tt.stop)
			o.follow(start)
			o.awaitRelay()
			if tt.name != "hand" { // its advice is not a command
				o.follow(o.hint("holdmail logs", `of the relay: .*`))
				o.follow(o.hint("holdmail restart", `to restart the relay: .*`))
				o.awaitRelay()
			}

			afterPairing := o.hint("holdmail pair --relay http://localhost:4236", `.*setup --home.*`)
			o.mend("holdmail doctor home", `.*setup --home.*`)
			o.follow(afterPairing)

			o.run(tt.holdmail + " setup --close did:example:ben; " + tt.restart)
			o.awaitRelay()
			afterCreating := o.hint("holdmail identity new --relay http://localhost:4236", `must run.*`)
			for _, command := range []string{"holdmail read", "holdmail policy archive"} {
				if got := o.hint(command, `must run.*`); got != afterCreating {
					t.Errorf("%s advises %q, and identity new %q", command, got, afterCreating)
				}
			}
			o.follow(afterCreating)
			o.wantGone("sleep 2; holdmail read", `must run.*`) // the relay looks at its list once a second

			doctor := tt.holdmail + " doctor relay"
			for _, command := range []string{tt.holdmail + " status", doctor} {
				o.run(tt.stop)
				o.mend(command, `no relay is running.*\n.*`)
			}
			if warning := o.hint("holdmail serve", `not the installed service.*`); tt.restart == "" { // it ends because the port is in use
				o.follow(warning)
			} else if warning != "" {
				t.Errorf("without a service, serve warns: %s", warning)
			}

			// Either remedy makes a user's relay the machine's, so both hints are read first.
			patterns := []string{`has no backup.*\n.*`, `does not know its own address.*\n.*`}
			for i, hint := range []string{o.hint(doctor, patterns[0]), o.hint(doctor, patterns[1])} {
				if tt.name == "user" {
					doctor = "sudo holdmail doctor relay"
				}
				if o.follow(hint) {
					o.b.run(t, "systemctl stop tor@default") // doctor would wait for the onion address
					o.wantGone(doctor, patterns[i])
					o.b.run(t, "systemctl start tor@default")
				}
			}

			if tt.name == "container" {
				for _, command := range []string{"holdmail backup /etc/mail.db", "holdmail config set --env-file /etc/relay.env HOLDMAIL_FORM=off"} {
					if got := o.hint(command, `permission denied.*`); strings.Count(got, "let user 65532") != 1 || strings.Contains(got, "sudo") {
						t.Errorf("%s says %q, want the advice for a mount once", command, got)
					}
				}
			}
		})
	}
}
