// Package upgrade finds out whether this program is old, and says how to upgrade or remove it.
//
// It reads only the program's own build information and local files. It does not know whether a newer version exists.
package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
)

// Linked is what the scripts tell the linker about the source code. A plain go build leaves both fields empty.
type Linked struct {
	Version    string
	CommitTime string // in seconds since 1970
}

// Hint returns one hint if this program is at least a year old, and otherwise nothing.
func (l Linked) Hint(now time.Time) []doctor.Finding { return l.program().hint(now) }

// Advice says how to upgrade this program, in the way in which it was installed.
func (l Linked) Advice() string { return l.program().advice() }

// Removal says how to remove this program, in the way in which it was installed.
func Removal() string {
	_, steps := Linked{}.program().steps()
	return "to uninstall, " + steps + "; see " + docsURL + "install.md#remove"
}

func (l Linked) program() program {
	p := program{Linked: l, system: runtime.GOOS, processor: runtime.GOARCH, root: "/", getenv: os.Getenv}
	if info, ok := debug.ReadBuildInfo(); ok {
		p.build = *info
	}
	if path, err := os.Executable(); err == nil {
		p.path = path
	}
	if target, err := filepath.EvalSymlinks(p.path); err == nil && p.path != "" { // macOS returns the link
		p.path = target
	}
	p.userSettings, _ = cli.DefaultFile("", "holdmail.env") // a user without a home folder has no relay
	return p
}

// program is this program on its machine.
type program struct {
	Linked
	build             debug.BuildInfo
	path              string // "" if it is unknown
	system, processor string // as GOOS and GOARCH
	root              string // the folder below which the machine's files are
	userSettings      string // the settings file that a relay of this user would have
	getenv            func(string) string
}

func (p program) hint(now time.Time) []doctor.Finding {
	subject, date := "this version of holdmail", p.commitTime()
	if date.IsZero() {
		subject, date = "this copy of holdmail", p.fileTime()
	}
	if date.IsZero() || now.Before(date.AddDate(1, 0, 0)) {
		return nil
	}
	// The text names the clock and its date, so that it is also true if the clock is ahead.
	return []doctor.Finding{{
		Text: fmt.Sprintf("%s is from %s, so it is at least a year old by this machine's clock (%s); a newer version may have security fixes",
			subject, date.UTC().Format(time.DateOnly), now.Format(time.DateOnly)),
		Hint: p.advice(),
	}}
}

func (p program) advice() string {
	steps, _ := p.steps()
	return "to upgrade, " + steps + "; first read what has changed: " + docsURL + "upgrading.md"
}

// pseudoVersion matches the end of a version that contains the time of its commit: https://go.dev/ref/mod#pseudo-versions
var pseudoVersion = lazy.Regexp(`[-.](\d{14})-[0-9a-f]{12}(\+.*)?$`)

// commitTime returns the time of the program's commit, or zero if the build has not recorded it.
func (p program) commitTime() time.Time {
	var seconds, recorded time.Time
	if n, err := strconv.ParseInt(p.CommitTime, 10, 64); err == nil {
		seconds = time.Unix(n, 0)
	}
	for _, s := range p.build.Settings {
		if s.Key == "vcs.time" {
			recorded, _ = time.Parse(time.RFC3339, s.Value) // the result is zero after an error
		}
	}
	for _, t := range []time.Time{timeIn(p.Version), seconds, recorded, timeIn(p.build.Main.Version)} {
		if t.Year() >= 2000 { // reproducible builds use the years 1, 1970 and 1980 for "no date"
			return t
		}
	}
	return time.Time{}
}

// timeIn returns the time in a pseudo-version, and zero for any other version.
func timeIn(version string) time.Time {
	match := pseudoVersion().FindStringSubmatch(version)
	if match == nil {
		return time.Time{}
	}
	t, _ := time.Parse("20060102150405", match[1]) // the result is zero after an error
	return t
}

// firstFileDate is earlier than every build of this code. A file with an earlier date was written under a wrong clock.
const firstFileDate = "2026-12-30"

// fileTime returns when the program's file was written, or zero. The commit is at least as old, so this time serves for
// builds that record no other, such as go install of a tag.
func (p program) fileTime() time.Time {
	info, err := os.Stat(p.path)
	if err != nil || info.ModTime().UTC().Format(time.DateOnly) < firstFileDate {
		return time.Time{}
	}
	return info.ModTime()
}
