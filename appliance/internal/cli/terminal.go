package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"image/color"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"unicode/utf8"

	"github.com/boombuler/barcode/qr"
	"golang.org/x/term"
)

// IsTerminal reports whether f is a terminal.
func IsTerminal(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }

// Columns returns the width of a terminal, or 0 for another file.
func Columns(f *os.File) int {
	columns, _, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return 0
	}
	return columns
}

// Ask returns a line from the terminal.
func Ask(ctx context.Context, question string) (string, error) {
	fmt.Fprint(os.Stderr, question)
	line, err := AwaitInput(ctx, func() ([]byte, error) { return bufio.NewReader(os.Stdin).ReadBytes('\n') })
	if err == io.EOF {
		err = EndedByInterrupt(ctx)
	}
	return string(line), err
}

// AskSecret is like Ask, and hides what is typed. It reads further lines until one is empty, or the text is complete.
func AskSecret(ctx context.Context, question string, isComplete func(text string) bool) (text string, err error) {
	show, err := hideInput()
	if err != nil {
		return "", err
	}
	for ; ; question = "" {
		line, err := Ask(ctx, question)
		fmt.Fprint(os.Stderr, afterHiddenLine)
		text += line
		if err != nil || strings.TrimSpace(line) == "" || isComplete(text) {
			return text, errors.Join(err, show())
		}
	}
}

// AwaitInput returns the result of read, or an error once ctx ends. A read from standard input cannot be interrupted, so
// its goroutine then stays until the program exits.
func AwaitInput(ctx context.Context, read func() ([]byte, error)) ([]byte, error) {
	var input []byte
	done := make(chan error, 1)
	go func() {
		var err error
		input, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return input, err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// UntilHangup returns a context that also ends when the terminal is closed, except under nohup. Until stop is called, neither
// that nor a closed pipe kills the process, which would lose the result of its work.
func UntilHangup(ctx context.Context) (_ context.Context, stop func()) {
	brokenPipe := make(chan os.Signal, 1)
	signal.Notify(brokenPipe, syscall.SIGPIPE)
	cancel := func() {}
	if !signal.Ignored(syscall.SIGHUP) {
		ctx, cancel = signal.NotifyContext(ctx, syscall.SIGHUP)
	}
	return ctx, func() {
		cancel()
		signal.Stop(brokenPipe)
	}
}

// PrintQR prints the QR code of text, and warns if the terminal is too narrow for it.
func PrintQR(text string) error {
	code, err := DrawQR(text)
	if err != nil {
		return fmt.Errorf("creating the QR code: %w", err)
	}
	row, _, _ := strings.Cut(code, "\n")
	if need, has := utf8.RuneCountInString(row), Columns(os.Stdout); 0 < has && has < need {
		Warn("the QR code needs %d columns, and the terminal has %d: make it wider, and print the code again", need, has)
	}
	_, err = fmt.Print(code)
	return err
}

// margin is the width of the light border that a QR code needs, in modules.
const margin = 4

// DrawQR returns the QR code of text for a dark terminal. Each line has two rows of
// modules.
func DrawQR(text string) (string, error) {
	code, err := qr.Encode(text, qr.L, qr.Auto)
	if err != nil {
		return "", err
	}
	size := code.Bounds().Dx()
	light := func(x, y int) bool {
		inside := x >= 0 && y >= 0 && x < size && y < size
		return !inside || code.At(x, y) != color.Black
	}
	var b strings.Builder
	for y := -margin; y < size+margin; y += 2 {
		for x := -margin; x < size+margin; x++ {
			b.WriteRune(half(light(x, y), light(x, y+1)))
		}
		b.WriteByte('\n')
	}
	return b.String(), nil
}

// half returns the block character in which the given halves are lit.
func half(upper, lower bool) rune {
	switch {
	case upper && lower:
		return '█'
	case upper:
		return '▀'
	case lower:
		return '▄'
	default:
		return ' '
	}
}
