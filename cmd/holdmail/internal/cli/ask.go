package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// Ask returns a line from the terminal.
func Ask(ctx context.Context, question string) (string, error) {
	fmt.Fprint(os.Stderr, question)
	line, err := AwaitInput(ctx, func() ([]byte, error) { return bufio.NewReader(os.Stdin).ReadBytes('\n') })
	if err == io.EOF {
		err = nil
	}
	return string(line), err
}

// AskSecret is like Ask, and hides what is typed. It reads further lines until one is empty, or the text is complete.
func AskSecret(ctx context.Context, question string, isComplete func(text string) bool) (text string, err error) {
	fd := int(os.Stdin.Fd())
	old, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	if err != nil {
		return "", err
	}
	quiet := *old
	// Echo only the ends of lines.
	quiet.Lflag = quiet.Lflag&^unix.ECHO | unix.ECHONL
	if err := unix.IoctlSetTermios(fd, unix.TCSETS, &quiet); err != nil {
		return "", err
	}
	for ; ; question = "" {
		line, err := Ask(ctx, question)
		text += line
		if err != nil || strings.TrimSpace(line) == "" || isComplete(text) {
			return text, errors.Join(err, unix.IoctlSetTermios(fd, unix.TCSETS, old))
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
