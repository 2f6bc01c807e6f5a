package cli

import (
	"os"
	"os/exec"
	"runtime/debug"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
)

// ProgramName returns how to call this program in a shell: by its name if PATH finds it, and
// otherwise by its path, which is quoted if necessary.
func ProgramName() string {
	const name = "holdmail"
	own, err := os.Executable()
	if err != nil {
		return name
	}
	inPath, err := exec.LookPath(name)
	if err != nil {
		return commandFor(own)
	}
	ownFile, errOwn := os.Stat(own)
	pathFile, errPath := os.Stat(inPath)
	if errOwn != nil || errPath != nil || !os.SameFile(ownFile, pathFile) {
		return commandFor(own)
	}
	return name
}

// commandFor returns what a shell needs to run the program at a path.
func commandFor(path string) string {
	if word := terminal.ShellWord(path); word != path {
		return beforeQuotedProgram + word
	}
	return path
}

// Version is the version of this program. kong passes it to each method Run that has a parameter of this type.
type Version string

// LinkedVersion returns the version that the linker has set. Without one, it returns the version that Go found in
// the repository.
func LinkedVersion(linked string) Version {
	if linked != "" {
		return Version(linked)
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return Version(info.Main.Version)
	}
	return "unknown"
}

// IsReadAtStart reports whether Go's runtime reads a variable only at the start of the process. That is before the
// program can read a settings file.
func IsReadAtStart(name string) bool {
	return slices.Contains([]string{"GOGC", "GOMAXPROCS", "GOMEMLIMIT", "GOTRACEBACK"}, name)
}
