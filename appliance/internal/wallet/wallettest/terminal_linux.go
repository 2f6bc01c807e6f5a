package wallettest

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// AtTerminal calls run with a terminal as standard input, output and error, at which a person has typed a text. It
// returns what the terminal shows, with plain line ends.
func AtTerminal(t *testing.T, columns uint16, typed string, run func() error) string {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	must(err)
	defer screen.Close()
	number, err := unix.IoctlGetUint32(int(screen.Fd()), unix.TIOCGPTN)
	must(err)
	must(unix.IoctlSetPointerInt(int(screen.Fd()), unix.TIOCSPTLCK, 0))
	must(unix.IoctlSetWinsize(int(screen.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: columns}))
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	must(err)
	defer tty.Close()
	_, err = screen.WriteString(typed)
	must(err)

	shown := make(chan []byte, 1)
	go func() {
		all, _ := io.ReadAll(screen) // It ends with an error once the terminal is closed.
		shown <- all
	}()
	in, out, errs := os.Stdin, os.Stdout, os.Stderr
	os.Stdin, os.Stdout, os.Stderr = tty, tty, tty
	err = run()
	os.Stdin, os.Stdout, os.Stderr = in, out, errs
	tty.Close()
	text := <-shown
	must(err)
	return strings.ReplaceAll(string(text), "\r\n", "\n")
}
