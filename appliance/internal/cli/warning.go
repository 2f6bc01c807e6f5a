package cli

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"sync"

	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
	"github.com/holdmail/holdmail/storage/durable"
)

// Warn prints a warning about a mistake that does not stop the command.
func Warn(format string, args ...any) { WarnEach([]string{WarningText(format, args...)}) }

// WarningText is like fmt.Sprintf. It adds advice if the text ends with an error that a container's mount may have caused.
func WarningText(format string, args ...any) string {
	var text strings.Builder
	fmt.Fprintf(&text, format, args...)
	for _, arg := range args {
		if err, ok := arg.(error); ok {
			text.WriteString(mountAdvice(text.String(), err))
		}
	}
	return text.String()
}

// Tell prints news that is no warning. It returns an error if that cannot be written.
func Tell(format string, args ...any) error { return say("holdmail:", fmt.Sprintf(format, args...)) }

// WarnEach prints each text as a warning. It returns an error if one cannot be written.
func WarnEach(texts []string) (err error) {
	for _, text := range texts {
		err = cmp.Or(err, say("holdmail: warning:", text))
	}
	return err
}

// say prints a line on standard error. It escapes the text, which may come from the network.
func say(prefix, text string) error {
	defer HideTransfers()()
	_, err := fmt.Fprintln(os.Stderr, prefix, displayname.Text(text))
	return err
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

// WarnOfGroup prints the GroupWarning of a path, if it has one.
func WarnOfGroup(path string) {
	if text := GroupWarning(path); text != "" {
		Warn("%s", text)
	}
}

// warnedOfGroup has the paths that GroupWarning has named.
var warnedOfGroup sync.Map

// GroupWarning returns a warning if a secret is used although its group has access, which durable.IsExposed allows in a
// container. It returns "" otherwise, and for a path that it has named before.
func GroupWarning(path string) string {
	file, err := os.Stat(path)
	if err != nil || durable.Perm(file)&0o070 == 0 || durable.IsExposed(file) {
		return ""
	}
	if _, warned := warnedOfGroup.LoadOrStore(path, true); warned {
		return ""
	}
	return fmt.Sprintf("%s is open to a group of this container (mode %04o), as with fsGroup in Kubernetes: make sure that nobody else has that group", path, file.Mode().Perm())
}

// WarnIfInMemory warns if a reboot loses what a command has written at a path. what names that, such as "the settings".
func WarnIfInMemory(path, what string) {
	if r, _ := durable.RiskAt(path, what, "choose a place on a disk"); r.Memory {
		Warn("%s: %s", r.Text, r.Remedy)
	}
}
