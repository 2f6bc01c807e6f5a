// Package runnable finds out why the system would not start a program, from its name, its permissions and its first bytes.
// It also finds a script that starts, but is saved in an encoding that its interpreter cannot read.
//
// It never runs the program, and knows nothing of the libraries and commands that the program needs later.
package runnable

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
)

// Problem is a reason for which a program does not start.
type Problem struct {
	Cause string // names the file
	Do    string
}

// Error returns the cause.
func (p *Problem) Error() string { return p.Cause }

func problem(do, format string, values ...any) error {
	return &Problem{Cause: fmt.Sprintf(format, values...), Do: do}
}

// Check returns a *Problem if the program at path cannot start for this user. Any other error means that it cannot tell.
// searchPath is the PATH in which env looks for an interpreter.
func Check(path, searchPath string) error { return check(path, searchPath) }

// SearchPath returns the PATH of this process, or the default of env.
func SearchPath() string { return cmp.Or(os.Getenv("PATH"), "/bin:/usr/bin") }

// checkFile checks what does not depend on the content.
func checkFile(path string) error {
	file, err := os.Stat(path)
	switch {
	case err != nil:
		return statProblem(path, err)
	case file.IsDir():
		return problem("name a program in it", "%s is a directory", path)
	case !file.Mode().IsRegular():
		return problem("name a program", "%s is not a regular file", path)
	}
	return checkPermission(path)
}

func statProblem(path string, err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return problem("let this user enter the folders above it", "%s: %v", path, errors.Unwrap(err))
	}
	if to, errLink := os.Readlink(path); errLink == nil {
		return problem("correct the link", "%s is a link to %s: %v", path, to, errors.Unwrap(err))
	}
	return problem("put the program there", "%s: %s", path, strings.TrimSuffix(errors.Unwrap(err).Error(), ".")) // Windows writes sentences
}

// WithRemedy appends the suggested fix to a Problem. It returns nil for any other error, which means that the
// check was inconclusive.
func WithRemedy(err error) error {
	if p, found := errors.AsType[*Problem](err); found {
		return fmt.Errorf("%w; %s", err, p.Do)
	}
	return nil
}
