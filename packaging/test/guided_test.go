//go:build box && long

package test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// prompt ends the output of a command, and has its exit code.
var prompt = regexp.MustCompile(`\[(\d+)\] ann\$ $`)

// session is a login of ann on a terminal.
type session struct {
	t      *testing.T
	pty    *os.File
	screen *strings.Builder // all that the terminal has shown
}

// openPTY returns both ends of a new terminal.
func openPTY(t *testing.T) (pty, tty *os.File) {
	t.Helper()
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	err = errors.Join(err, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0), unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 50, Col: 500}))
	if err != nil {
		t.Fatal(err)
	}
	if tty, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0); err != nil {
		t.Fatal(err)
	}
	return os.NewFile(uintptr(fd), "pty"), tty
}

// login returns once ann's shell waits for a command.
func (b box) login(t *testing.T, screen *strings.Builder) session {
	t.Helper()
	return b.loginAs(t, "ann", screen)
}

// loginAs is like login for any user who has ann's prompt.
func (b box) loginAs(t *testing.T, user string, screen *strings.Builder) session {
	t.Helper()
	return startShell(t, screen, "./debian-box", "run", "--user", user, b.folder, "env", "TERM=dumb", "bash", "--login")
}

// startShell runs a program on a new terminal, and returns once that shows ann's prompt.
func startShell(t *testing.T, screen *strings.Builder, program string, args ...string) session {
	t.Helper()
	pty, tty := openPTY(t)
	defer tty.Close()
	shell := exec.Command(program, args...)
	shell.Stdin, shell.Stdout, shell.Stderr = tty, tty, tty
	shell.Env = append(os.Environ(), "TERM=dumb")
	shell.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := shell.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { pty.Close(); shell.Process.Kill(); shell.Wait() })
	s := session{t, pty, screen}
	s.ended("0")
	return s
}

// until returns the output up to a question that contains text, or else up to the prompt.
func (s session) until(text string) string {
	s.t.Helper()
	start := s.screen.Len()
	for buffer := make([]byte, 4096); ; {
		s.pty.SetReadDeadline(time.Now().Add(20 * time.Minute)) // a build is silent on a busy machine
		n, err := s.pty.Read(buffer)
		s.screen.WriteString(strings.ReplaceAll(string(buffer[:n]), "\r", ""))
		shown := s.screen.String()[start:]
		last := shown[strings.LastIndex(shown, "\n")+1:]
		switch atPrompt := prompt.MatchString(last); {
		case text == "" && atPrompt, text != "" && strings.Contains(last, text) && strings.HasSuffix(last, " "):
			return shown
		case err != nil || atPrompt:
			s.t.Fatalf("the terminal does not ask %q (%v)", text, err)
		}
	}
}

func (s session) press(keys string) {
	s.t.Helper()
	if _, err := s.pty.WriteString(keys); err != nil {
		s.t.Fatal(err)
	}
}

// ended waits for the prompt after a command with that exit code, and returns the output, which must contain all of want.
func (s session) ended(code string, want ...string) string {
	s.t.Helper()
	out := s.until("")
	if got := prompt.FindStringSubmatch(out)[1]; got != code {
		s.t.Fatalf("got the exit code %s, want %s", got, code)
	}
	s.contains(out, want)
	return out
}

// healthy is like ended, for a command that ends with doctor. A box has this machine's clock, which doctor may fault.
func (s session) healthy(want ...string) string {
	s.t.Helper()
	out := s.until("")
	ofClock := strings.Count(out, "\nWRONG the clock is not synchronised")
	if code := prompt.FindStringSubmatch(out)[1]; code != fmt.Sprint(ofClock) || strings.Count(out, "\nWRONG") != ofClock {
		s.t.Errorf("got the exit code %s, want no problem but that of the clock:\n%s", code, out)
	}
	s.contains(out, want)
	s.run("sudo holdmail doctor || true", "the relay is closed") // the guided set-up does not list what has passed
	return out
}

func (s session) contains(out string, want []string) {
	s.t.Helper()
	for _, text := range want {
		if !strings.Contains(out, text) {
			s.t.Errorf("the output lacks %q:\n%s", text, out)
		}
	}
}

// run types a command that must succeed.
func (s session) run(command string, want ...string) string {
	s.t.Helper()
	s.press(command + "\n")
	return s.ended("0", want...)
}

// answer waits for a question, and answers it. It returns what was shown before.
func (s session) answer(question, answer string) string {
	s.t.Helper()
	shown := s.until(question)
	s.press(answer + "\n")
	return shown
}

// prepareHome gives a box an address in a home network, a second disk, and a server that takes alerts.
func prepareHome(t *testing.T, b box) {
	t.Helper()
	b.write(t, "srv/alerts/cgi-bin/topic", "#!/bin/sh\nhead -c \"$CONTENT_LENGTH\" >>/srv/alerts/posted\nprintf 'Content-Type: text/plain\\r\\n\\r\\n'\n")
	b.write(t, "etc/systemd/system/surroundings.service", `[Service]
ExecStartPre=ip address add 192.168.7.2/32 dev lo
ExecStartPre=mount --bind /srv/disk /mnt/usb
ExecStart=/bin/busybox httpd -f -p 127.0.0.1:82 -h /srv/alerts
[Install]
WantedBy=multi-user.target
`)
	b.run(t, `chmod +x /srv/alerts/cgi-bin/topic; mkdir /srv/disk /mnt/usb; systemctl enable --now surroundings
echo "PS1='[\$?] ann$ '" >>/home/ann/.profile; head -c 10485760 /dev/urandom >/home/ann/photo.jpg`)
}

func TestANewUserGoesFromTheREADMEToAFinishedRelay(t *testing.T) {
	t.Parallel()
	b := bootWithCheckout(t, "bookworm", outside(t, "go env GOROOT"))
	b.run(t, "ln -s /srv/go /usr/local/go; sed -i /HOLDMAIL_GO_DOWNLOADS/d /etc/environment") // saves two downloads of Go
	prepareHome(t, b)
	b.runAs(t, "ann", warmCache+"; sudo sh -c '"+warmCache+"'")
	var screen strings.Builder
	defer func() { t.Log("the terminal has shown:\n" + screen.String()) }()

	s := b.login(t, &screen)
	s.run("cd holdmail")
	install, _, _ := readmeCommands(t)
	readme := outside(t, "cat README.md")
	for _, command := range []string{
		install,
		`export PATH="$PATH:$HOME/.local/bin"`,
		"holdmail identity new --relay http://localhost:4236",
		`holdmail send "$(holdmail identity show)" "Hello, me"`,
		"sudo sh install.sh",
	} {
		if !strings.Contains(readme, command) {
			t.Errorf("the README lacks %s", command)
		}
		s.run(command)
	}
	readEarlier := answerTheQuestions(t, s)
	b.run(t, `test -s /srv/alerts/posted; test -n "$(ls /mnt/usb/backups)"; test -z "$(find /home/ann/.config ! -user ann)"`)
	s.run(`holdmail send "$(holdmail identity show)" "A photo" --attach ~/photo.jpg`)
	checkSecondRun(t, b, s)

	s.press("exit\n")
	outside(t, `packaging/test/debian-box reboot "$1"`, b.folder)
	screen.WriteString("exit\n\n(the machine reboots)\n\n")
	s = b.login(t, &screen)
	s.run(readEarlier, "  | Hello, me\n")
	s.run("holdmail read", "  | A photo\n", "photo.jpg (10485760 bytes)")
	s.press("sudo holdmail doctor\n")
	s.healthy()
}

// answerTheQuestions leaves the set-up once, and then finishes it. It returns the command for the first identity's mail.
func answerTheQuestions(t *testing.T, s session) (readEarlier string) {
	t.Helper()
	s.press("sudo holdmail setup\n")
	s.answer("Choose 1 to 4", "1")
	if shown := s.answer("Try again?", "y"); !strings.Contains(shown, "$ sudo holdmail tor --write\n") || !strings.Contains(shown, "apt install tor") {
		t.Errorf("want the command for Tor, and why it has failed:\n%s", shown)
	}
	s.answer("Choose 1 to 4", "4")
	s.answer("in your network", "192.168.7.2")
	s.until("Create a new identity?")
	s.press("\x03")
	s.ended("1", "not finished")

	s.press("sudo holdmail setup\n")
	s.answer("Enter keeps the address", "")
	s.answer("Create a new identity?", "y")
	if shown := s.answer("Close the relay?", "y"); strings.Contains(shown, "policy") {
		t.Errorf("an address at localhost has no policy to carry over:\n%s", shown)
	}
	s.answer("your own identity", "")
	s.answer("Another owner", "did:key:z6MkhaXgBZDvotDkL5257faiztiGiC2QtKLGpbnnEGta2doK")
	s.answer("Another owner", "")
	s.answer("for 90 days?", "")
	s.answer("Use the offered limits?", "y")
	s.answer("larger envelope?", "y")
	s.answer("Folder on another disk", "/mnt/usb/backups")
	if shown := s.answer("Save the recovery key", ""); !recoveryKey.MatchString(shown) || !recoveryPhrase.MatchString(shown) {
		t.Errorf("the recovery key and the phrase are not both shown:\n%s", shown)
	}
	s.answer("URL of ntfy", "http://127.0.0.1:82/cgi-bin/topic")
	s.answer("Ring there", "")
	s.answer("URL of a check", "http://127.0.0.1:82/cgi-bin/topic?heartbeat")
	out := s.healthy("--relay http://192.168.7.2:4236/didcomm\n", "    did:peer:2.", "█", "/didcomm: PASS\n", "$ sudo holdmail doctor\n\nok    all checks")
	_, rest, _ := strings.Cut(out, "your earlier identity: ")
	readEarlier, _, _ = strings.Cut(rest, "\n")
	return readEarlier
}

// checkSecondRun checks that neither Enter nor a call without a terminal changes anything.
func checkSecondRun(t *testing.T, b box, s session) {
	t.Helper()
	const settings = "cat /etc/holdmail/* /var/lib/holdmail/owners /home/ann/.config/holdmail/identity.json | sha256sum; systemctl show -p InvocationID holdmail"
	before := b.run(t, settings)
	s.press("sudo holdmail setup\n")
	for _, question := range []string{"Enter keeps the address", "Another owner", "Another folder", "Another URL", "Another URL"} {
		if shown := s.answer(question, ""); strings.Contains(shown, "cgi-bin") {
			t.Errorf("the URL for alerts is shown:\n%s", shown)
		}
	}
	s.healthy()
	b.fails(t, "yes 1 | holdmail setup", "--backups=FOLDER")
	if after := b.run(t, settings); after != before {
		t.Errorf("got the settings and the process %q, want %q", after, before)
	}
}
