// Package torrc adds the relay's onion service to the text of Tor's configuration.
//
// It changes one block between two marks and keeps every other byte. It does not open
// files and does not run Tor.
package torrc

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
)

// The marks of the block. White space around them does not matter.
const (
	begin = `# holdmail: begin. "holdmail tor --write" writes all down to the end mark.`
	end   = `# holdmail: end`
)

var (
	// ErrMarks means that the marks are not exactly one pair.
	ErrMarks = errors.New("the torrc has one mark of holdmail's block without the other, or several: remove those lines by hand")
	// ErrTaken means that a service outside the block uses the same folder.
	ErrTaken = errors.New("the torrc has a service in that folder already: remove its lines, or use another folder")
	// ErrContinued means that the line before the block ends with a backslash, so that the
	// block would continue it.
	ErrContinued = errors.New("the last line of the torrc ends with a backslash: complete it first")
)

// Service is the relay's onion service.
type Service struct {
	Dir      string // folder for the service's key and name
	Target   string // where Tor connects to the relay: a socket's path, or host:port
	Circuits bool   // send the relay the circuit of each connection
	IPv6Only bool   // the machine has no IPv4, which Tor would keep trying
}

// Lines returns the lines that configure the service.
func (s Service) Lines() string {
	target := s.Target
	if filepath.IsAbs(target) {
		target = "unix:" + target
	}
	lines := "HiddenServiceDir " + s.Dir + "\nHiddenServicePort 80 " + target + "\n"
	if s.Circuits {
		lines += "HiddenServiceExportCircuitID haproxy\n"
	}
	if s.IPv6Only {
		lines += "ClientUseIPv4 0\nClientUseIPv6 1\n"
	}
	return lines
}

// validate rejects paths that Tor would read differently.
func (s Service) validate() error {
	for _, text := range []string{s.Dir, s.Target} {
		if text == "" || strings.ContainsFunc(text, special) {
			return fmt.Errorf("%q cannot be used in a torrc: want a path without spaces, quotes, # and \\", text)
		}
	}
	return nil
}

func special(r rune) bool { return r <= ' ' || r == 0x7f || strings.ContainsRune(`"'#\`, r) }

// Merge returns text with a block for s. It replaces an existing block, or adds one at
// the end. Merging the same service again does not change the text.
func Merge(text string, s Service) (string, error) {
	if err := s.validate(); err != nil {
		return "", err
	}
	before, after, err := splitAtBlock(text)
	if err != nil {
		return "", err
	}
	if taken(before+after, s.Dir) {
		return "", ErrTaken
	}
	if strings.HasSuffix(strings.TrimRight(before, "\r\n"), `\`) {
		return "", ErrContinued
	}
	if before != "" && !strings.HasSuffix(before, "\n") {
		before += "\n"
	}
	return before + begin + "\n" + s.Lines() + end + "\n" + after, nil
}

// splitAtBlock returns the text before and after the block. Without a block, before is
// the whole text.
func splitAtBlock(text string) (before, after string, err error) {
	var from, to, offset int
	var marks strings.Builder // a b for each line that begins a block, and an e for each that ends one
	for line := range strings.Lines(text) {
		switch strings.TrimSpace(line) {
		case begin:
			from = offset
			marks.WriteString("b")
		case end:
			to = offset + len(line)
			marks.WriteString("e")
		}
		offset += len(line)
	}
	switch marks.String() {
	case "":
		return text, "", nil
	case "be":
		return text[:from], text[to:], nil
	default:
		return "", "", ErrMarks
	}
}

// taken reports whether a torrc has a service in dir.
func taken(text, dir string) bool {
	for line := range strings.Lines(text) {
		if v, ok := value(line, "HiddenServiceDir"); ok && filepath.Clean(v) == filepath.Clean(dir) {
			return true
		}
	}
	return false
}

// ServiceDirs returns the folders of all onion services in a torrc.
func ServiceDirs(text string) (dirs []string) {
	for line := range strings.Lines(text) {
		if v, ok := value(line, "HiddenServiceDir"); ok {
			dirs = append(dirs, filepath.Clean(v))
		}
	}
	return dirs
}

// User returns the system user that Tor runs as, or "" if the torrc does not set one.
func User(text string) (user string) {
	for line := range strings.Lines(text) {
		if v, ok := value(line, "User"); ok {
			user = v
		}
	}
	return user
}

// value returns the value of an option if line sets it. Case does not matter.
func value(line, option string) (string, bool) {
	line, _, _ = strings.Cut(line, "#")
	fields := strings.Fields(line)
	if len(fields) < 2 || !strings.EqualFold(fields[0], option) {
		return "", false
	}
	return strings.Trim(strings.Join(fields[1:], " "), `"`), true
}

// LogFile returns the path of Tor's log file, or "" if Tor does not log to a file.
func LogFile(text string) (path string) {
	for line := range strings.Lines(text) {
		if v, ok := value(line, "Log"); ok {
			if _, file, ok := strings.Cut(v, "file "); ok {
				path = file
			}
		}
	}
	return path
}
