//go:build unix

package runnable

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// Evidence says what Check goes by.
const Evidence = "its permissions and its first bytes"

const (
	elfMagic  = "\x7fELF"
	headBytes = 256 // which the kernel reads to find the format
	maxDepth  = 5   // of interpreters that are scripts themselves
)

// Caveat returns what the owner must know about a program that can start, or "".
func Caveat(string) string { return "" }

// script returns the file that runs for a path, and its text if it is a script.
func script(path string) (file string, text []byte) {
	if text = readScript(path); !bytes.HasPrefix(text, []byte("#!")) {
		return path, nil
	}
	return path, text
}

// ownMisreading returns nil, because a script in another encoding does not start here, and Check reports that.
func ownMisreading(string, []byte) *Misreading { return nil }

// checkKind returns nil, because each kind of program takes each folder and variable here.
func checkKind(string, string, []string) error { return nil }

func readsUTF8() bool { return true }

func check(path, searchPath string) error {
	return checker{searchPath: searchPath, formats: "/proc/sys/fs/binfmt_misc"}.check(path)
}

type checker struct {
	searchPath string
	formats    string // folder of binfmt_misc
	depth      int
}

func (c checker) check(path string) error {
	if err := checkFile(path); err != nil {
		return err
	}
	file, err := os.Open(path)
	if err != nil {
		return err // a binary may run although it cannot be read
	}
	defer file.Close()
	head, err := io.ReadAll(io.LimitReader(file, headBytes))
	switch {
	case err != nil:
		return err
	case isRegistered(c.formats, path, head):
		return nil
	case len(head) == 0:
		return problem("write the program into it", "%s is empty", path)
	case bytes.HasPrefix(head, []byte("#!")):
		return c.checkScript(path, head)
	case wideEncoding(head) != "":
		return problem(saveAsUTF8, "%s begins with a byte order mark, and not with #!: it is saved as %s", path, wideEncoding(head))
	case hasMark(head):
		return problem(saveAsUTF8, "%s begins with a byte order mark, and not with #!", path)
	case bytes.HasPrefix(head, []byte(elfMagic)), hasZero(head):
		return checkBinary(path, file, head)
	}
	return problem("make its first line name an interpreter, such as #!/bin/sh", "%s does not begin with #!", path)
}

func checkPermission(path string) error {
	switch {
	case isOnNoexecMount(path):
		return problem("move it to another file system", "%s is on a file system that is mounted with noexec", path)
	case errors.Is(unix.Access(path, unix.X_OK), fs.ErrPermission):
		return problem("make it executable with chmod +x", "%s is not executable for this user", path)
	}
	return nil
}

func hasZero(text []byte) bool { return bytes.IndexByte(text, 0) >= 0 }
