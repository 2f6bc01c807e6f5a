package cli

import (
	"fmt"
	"os"
	"sync"

	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/displayname"
)

// Warn prints a warning about a mistake that does not stop the command. It escapes the text, which may come from the network.
func Warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	for _, arg := range args {
		if err, ok := arg.(error); ok {
			text += mountAdvice(text, err)
		}
	}
	WarnEach([]string{text})
}

// Tell prints news that is no warning on standard error, and escapes it like Warn.
func Tell(format string, args ...any) {
	defer HideTransfers()()
	fmt.Fprintln(os.Stderr, "holdmail:", displayname.Text(fmt.Sprintf(format, args...)))
}

// WarnEach prints each text as a warning. It returns an error if one cannot be written.
func WarnEach(texts []string) error {
	defer HideTransfers()()
	for _, text := range texts {
		if _, err := fmt.Fprintln(os.Stderr, "holdmail: warning:", displayname.Text(text)); err != nil {
			return err
		}
	}
	return nil
}

// WarnIfReadable warns if other users can read a file that is meant for its owner alone, and reports whether it has
// warned.
func WarnIfReadable(path string) bool {
	file, err := os.Stat(path)
	if err != nil || durable.Perm(file)&0o044 == 0 {
		return false
	}
	if !durable.IsExposed(file) { // the next start of the container would undo a chmod
		WarnOfGroup(path)
		return true
	}
	Warn("%s is readable by other users (mode %04o): restrict it with chmod or, if its disk lacks file permissions, %s", path, file.Mode().Perm(), withoutPermissions)
	return true
}

// warnedOfGroup has the paths that WarnOfGroup has named.
var warnedOfGroup sync.Map

// WarnOfGroup warns once if a secret is used although its group has access, which durable.IsExposed allows in a container.
func WarnOfGroup(path string) {
	file, err := os.Stat(path)
	if err != nil || durable.Perm(file)&0o070 == 0 || durable.IsExposed(file) {
		return
	}
	if _, warned := warnedOfGroup.LoadOrStore(path, true); !warned {
		Warn("%s is open to a group of this container (mode %04o), as with fsGroup in Kubernetes: make sure that nobody else has that group", path, file.Mode().Perm())
	}
}

// WarnIfInMemory warns if a reboot loses what a command has written at a path. what names that, such as "the settings".
func WarnIfInMemory(path, what string) {
	if r, _ := durable.RiskAt(path, what, "choose a place on a disk"); r.Memory {
		Warn("%s: %s", r.Text, r.Remedy)
	}
}
