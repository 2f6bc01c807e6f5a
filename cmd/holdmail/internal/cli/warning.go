package cli

import (
	"fmt"
	"os"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/typed"
)

// Warn prints a warning about a mistake that does not stop the command. It escapes the text, which may come from the network.
func Warn(format string, args ...any) { WarnEach([]string{fmt.Sprintf(format, args...)}) }

// Tell prints news that is no warning on standard error, and escapes it like Warn.
func Tell(format string, args ...any) {
	defer HideTransfers()()
	fmt.Fprintln(os.Stderr, "holdmail:", typed.Text(fmt.Sprintf(format, args...)))
}

// WarnEach prints each text as a warning. It returns an error if one cannot be written.
func WarnEach(texts []string) error {
	defer HideTransfers()()
	for _, text := range texts {
		if _, err := fmt.Fprintln(os.Stderr, "holdmail: warning:", typed.Text(text)); err != nil {
			return err
		}
	}
	return nil
}
