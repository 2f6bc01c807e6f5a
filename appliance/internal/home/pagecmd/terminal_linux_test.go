package pagecmd

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/tests/testenv"
)

// stateVariable makes the binary of the tests run the page for a state folder.
const stateVariable = "PAGE_TEST_STATE"

func TestMain(m *testing.M) {
	state := os.Getenv(stateVariable)
	if state == "" {
		testenv.Main(m)
		return
	}
	if err := (Page{deliverylog.Flags{Key: filepath.Join(state, "relay.json"), State: state}}).Run(context.Background()); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

// screen is the side of a terminal at which a person sits.
type screen struct {
	testing.TB
	*os.File
	lines *bufio.Scanner
}

// atTerminal runs a script of sh at a terminal of its own. "$0" in it runs the page.
func (c *computer) atTerminal(script string) (screen, *exec.Cmd) {
	c.Helper()
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	check(c, err)
	front := os.NewFile(uintptr(fd), "terminal")
	c.Cleanup(func() { front.Close() })
	check(c, front.SetReadDeadline(time.Now().Add(time.Minute)))
	number, err := unix.IoctlGetUint32(fd, unix.TIOCGPTN)
	check(c, err)
	check(c, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	check(c, err)
	defer tty.Close()
	self, err := os.Executable()
	check(c, err)
	cmd := exec.CommandContext(c.Context(), "sh", "-c", script, self)
	cmd.Env = append(os.Environ(), stateVariable+"="+c.flags.State, "BROWSER=", "DISPLAY=", "WAYLAND_DISPLAY=")
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = tty, tty, tty, &syscall.SysProcAttr{Setsid: true, Setctty: true}
	catchHangup(c)
	check(c, cmd.Start())
	c.Cleanup(func() { cmd.Wait() })
	return screen{c, front, bufio.NewScanner(front)}, cmd
}

// catchHangup keeps a test under nohup from passing on that SIGHUP is ignored.
func catchHangup(t testing.TB) {
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, syscall.SIGHUP)
	t.Cleanup(func() { signal.Stop(caught) })
}

// line returns the next line that begins with a text.
func (s screen) line(start string) string {
	s.Helper()
	for s.lines.Scan() {
		if strings.HasPrefix(s.lines.Text(), start) {
			return s.lines.Text()
		}
	}
	s.Fatalf("the terminal shows no %q: %v", start, s.lines.Err())
	return ""
}

func TestEnterPrintsANewLink(t *testing.T) {
	s, _ := newComputer(t).atTerminal(`exec "$0"`)
	login(t, s.line("http://"))
	s.line("Press Enter")
	s.WriteString("\x04\n") // begins with Ctrl-D
	login(t, s.line("http://")).state("")
}

func TestAPageInTheBackgroundLeavesTheTerminalAlone(t *testing.T) {
	s, _ := newComputer(t).atTerminal(`set -m; "$0" & echo "job $!"; exec sleep 600`)
	var job int
	var link string
	for job == 0 || link == "" {
		line := s.line("")
		fmt.Sscanf(line, "job %d", &job)
		if strings.HasPrefix(line, "http://") {
			link = line
		}
	}
	defer syscall.Kill(job, syscall.SIGKILL)
	s.line("Press Enter")
	s.WriteString("\n")
	time.Sleep(600 * time.Millisecond) // the page looks at its terminal three times meanwhile
	if stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", job)); err != nil || strings.Contains(string(stat), ") T ") {
		t.Fatalf("the job is stopped or has ended: %s %v", stat, err)
	}
	login(t, link).state("")
}

func TestAReplayKeepsItsResultWhenThePageEnds(t *testing.T) {
	for name, end := range map[string]func(screen, *exec.Cmd){
		"the terminal is closed": func(s screen, _ *exec.Cmd) { s.Close() },
		"it says why it waits": func(s screen, page *exec.Cmd) {
			page.Process.Signal(syscall.SIGHUP)
			s.line("holdmail: stopping: the program of the replay")
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newComputer(t)
			c.save(sent{hook: "site", target: refused()})
			began, release := c.slowProgram()
			s, page := c.atTerminal(`exec "$0"`)
			v := login(t, s.line("http://"))
			r, err := http.NewRequestWithContext(t.Context(), "POST", v.base+"events/1/replay?again=1", nil)
			check(t, err)
			r.Header.Set("Authorization", "Bearer "+v.secret)
			tab, err := net.Dial("tcp", r.Host)
			check(t, err)
			defer tab.Close()
			check(t, r.Write(tab))
			<-began
			end(s, page)
			await(t, "the end of the listener", func() bool {
				other, err := net.Dial("tcp", r.Host)
				return err != nil || other.Close() != nil
			})
			release()
			err = page.Wait()
			if got := c.visit().state("").Events[0].Outcomes[0].State; err != nil || got != "200 accepted" {
				t.Errorf("the page ends with %v, and the event is %q; want 200 accepted", err, got)
			}
		})
	}
}

func TestAServiceThatWaitsForAReplayHasStarted(t *testing.T) {
	c := newComputer(t)
	c.save(sent{hook: "site"})
	defer c.duringReplay(c.visit())()
	socket := filepath.Join(c.flags.State, "notify")
	systemd, err := net.ListenPacket("unixgram", socket)
	check(t, err)
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", socket)
	command := c.pull()
	defer inBackground(t, func(ctx context.Context) { command.Run(ctx) })()
	check(t, systemd.SetReadDeadline(time.Now().Add(30*time.Second)))
	for message, n := make([]byte, 1024), 0; string(message[:n]) != "READY=1"; {
		n, _, err = systemd.ReadFrom(message)
		check(t, err)
	}
}
