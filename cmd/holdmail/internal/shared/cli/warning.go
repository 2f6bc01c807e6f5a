package cli

import (
	"cmp"
	"fmt"
	"os"
	"sync"

	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/displayname"
)

// Warnings prints warnings and news on standard error. It escapes their text, which may come from the network. The zero
// value only prints.
type Warnings struct {
	// Keep also gets each escaped text, unless it is nil. It must be safe for concurrent use.
	Keep func(text string, isWarning bool)
}

// Warn prints a warning about a mistake that does not stop the command.
func (w Warnings) Warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	for _, arg := range args {
		if err, ok := arg.(error); ok {
			text += mountAdvice(text, err)
		}
	}
	w.print(text, true)
}

// Tell prints news that is no warning.
func (w Warnings) Tell(format string, args ...any) { w.print(fmt.Sprintf(format, args...), false) }

// WarnEach prints each text as a warning. It returns an error if one cannot be written.
func (w Warnings) WarnEach(texts []string) (err error) {
	for _, text := range texts {
		err = cmp.Or(err, w.print(text, true))
	}
	return err
}

func (w Warnings) print(text string, isWarning bool) error {
	defer HideTransfers()()
	text = displayname.Text(text)
	if w.Keep != nil {
		w.Keep(text, isWarning)
	}
	if isWarning {
		text = "warning: " + text
	}
	_, err := fmt.Fprintln(os.Stderr, "holdmail:", text)
	return err
}

// Warn is Warnings.Warn for a command without a page.
func Warn(format string, args ...any) { Warnings{}.Warn(format, args...) }

// Tell is Warnings.Tell for a command without a page.
func Tell(format string, args ...any) { Warnings{}.Tell(format, args...) }

// WarnEach is Warnings.WarnEach for a command without a page.
func WarnEach(texts []string) error { return Warnings{}.WarnEach(texts) }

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
