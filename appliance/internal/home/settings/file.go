package settings

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
)

// settingsFile is pull.env together with the environment, as one command sees them.
type settingsFile struct {
	envfile.File
	flags      map[string]*kong.Flag // of all commands, by their variables
	typed      map[string]bool       // the variables whose flags are on the command line
	values     map[string]string     // that take the place of the environment's
	problems   []Problem
	lastLine   map[string]int // of each variable in the file
	searchPath []string       // the folders of the file's PATH, with inheritedPath among them, or nil
	inherited  string         // the environment's PATH
}

// Problem is a mistake in the file or the environment. Its text says where it is.
type Problem struct {
	error
	Stops    bool   // all commands, because they could miss their proxy
	Variable string // if it is not "", the commands stop that have a flag for it
}

// readSettings reads the file at path, which may be missing, and checks it and the environment.
func readSettings(path string, command *kong.Context) *settingsFile {
	file, err := envfile.Read(path)
	f := &settingsFile{File: file, flags: ownFlags(command.Model.Node), typed: typedFlags(command), values: map[string]string{}}
	if err != nil {
		f.problems = append(f.problems, Problem{error: errors.New(strings.TrimPrefix(err.Error(), config.ErrInvalid.Error()+": ")), Stops: true})
	}
	for _, p := range file.Problems {
		f.note(fmt.Errorf("%s: %s", f.Place(p.Line), p.Cause), f.mayHideProxy(p))
	}
	f.lastLine = map[string]int{}
	for _, e := range file.Entries {
		f.lastLine[e.Name] = e.Line
	}
	f.inherited = os.Getenv("PATH")
	for _, e := range append(environment(), file.Entries...) {
		if e.Line > 0 && systemName(e.Name) == "PATH" {
			f.takeSearchPath(e)
			continue
		}
		if !f.checkName(e) || !f.isInForce(e) {
			continue
		}
		if err := f.whyIgnored(e); err != nil {
			f.note(f.errorAt(e, err), false)
		}
		f.take(e)
	}
	return f
}

// environment returns the variables of the environment as entries without a line.
func environment() (all []envfile.Entry) {
	for _, variable := range slices.Sorted(slices.Values(os.Environ())) {
		name, value, _ := strings.Cut(variable, "=")
		all = append(all, envfile.Entry{Name: systemName(name), Value: value})
	}
	return all
}

// ownFlags returns the flags of a command and of all below it that a variable of holdmail pull stands for.
func ownFlags(command *kong.Node) map[string]*kong.Flag {
	all := map[string]*kong.Flag{}
	for _, flag := range command.Flags {
		if len(flag.Envs) > 0 && isOwn(flag.Envs[0]) {
			all[flag.Envs[0]] = flag
		}
	}
	for _, child := range command.Children {
		maps.Copy(all, ownFlags(child))
	}
	return all
}

// typedFlags returns the variables that the flags on a command line stand for.
func typedFlags(command *kong.Context) map[string]bool {
	typed := map[string]bool{}
	for _, p := range command.Path {
		if p.Flag != nil && len(p.Flag.Envs) > 0 {
			typed[p.Flag.Envs[0]] = true
		}
	}
	return typed
}

// isInForce reports whether no flag, no variable of the environment and no later line overrides an entry.
func (f *settingsFile) isInForce(e envfile.Entry) bool {
	if f.typed[e.Name] {
		return false
	}
	_, inEnvironment := os.LookupEnv(e.Name)
	return e.Line == 0 || !inEnvironment && f.lastLine[e.Name] == e.Line
}

// take checks the value of an entry, and keeps it unless it is wrong.
func (f *settingsFile) take(e envfile.Entry) {
	if e.Value == "" {
		return
	}
	value, err := f.expand(e)
	if err == nil {
		err = f.checkValue(e)
	}
	switch {
	case err != nil:
		f.problems = append(f.problems, Problem{err, f.flags[e.Name] == nil || isProxy(e.Name), e.Name})
	case e.Line > 0 || value != e.Value:
		f.values[e.Name] = value
	}
}

func (f *settingsFile) checkValue(e envfile.Entry) error {
	if _, err := spelling.UnambiguousAge(e.Value); err != nil && e.Name == LogDaysVariable {
		f.note(f.errorAt(e, fmt.Errorf("%w; until then it counts as months", err)), false)
	}
	flag := f.flags[e.Name]
	switch {
	case isProxy(e.Name):
		return f.errorAt(e, checkProxy(e.Name, e.Value))
	case config.IsSecretURL(e.Name), e.Name == HeartbeatVariable:
		return f.errorAt(e, CheckAlertURL(e.Value))
	case e.Name == RelayVariable, e.Name == ownPrefix+"TO" && !strings.HasPrefix(e.Value, "exec:"):
		if err := spelling.CheckURL(cli.CompleteOnion(e.Value)); err != nil {
			f.note(f.errorAt(e, fmt.Errorf("the URL is mistyped: %w", err)), false)
		}
	case flag != nil:
		text := &kong.DecodeContext{Value: flag.Value, Scan: kong.Scan().PushTyped(e.Value, kong.FlagValueToken)}
		return f.errorAt(e, flag.Mapper.Decode(text, reflect.New(flag.Target.Type()).Elem()))
	}
	return nil
}

func (f *settingsFile) note(err error, stops bool) {
	f.problems = append(f.problems, Problem{error: err, Stops: stops})
}

// errorAt puts the name and the place of an entry before err. It returns nil for nil.
func (f *settingsFile) errorAt(e envfile.Entry, err error) error {
	switch {
	case err == nil:
		return nil
	case e.Line == 0:
		return fmt.Errorf("%.80s in the environment: %w", e.Name, err)
	}
	return fmt.Errorf("%.80s in %s: line %d: %w", e.Name, f.Name, e.Line, err)
}

// gives reports whether the file gives a variable this value.
func (f *settingsFile) gives(variable, value string) bool {
	e, found := f.Lookup(variable)
	return found && value != "" && (e.Value == value || f.values[variable] == value)
}

// CheckAlertURL returns an error that does not quote the URL, which is a secret.
func CheckAlertURL(text string) error {
	u, err := url.Parse(text)
	if text != "" && (err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || spelling.CheckURL(text) != nil) {
		return errors.New("want an http or https URL, such as https://ntfy.sh/a-secret-topic")
	}
	return nil
}

var (
	// authoritiesVariable matches the variables with the paths of the authorities that Go trusts.
	authoritiesVariable = lazy.Regexp(`^SSL_CERT_(FILE|DIR)$`)
	// rootedPath matches the start of a full path of any system.
	rootedPath = lazy.Regexp(`^([A-Za-z]:|[/\\])`)
)

// isPath reports whether the value of a variable is a path. The placeholder of its flag says so.
func (f *settingsFile) isPath(name string) bool {
	if flag := f.flags[name]; flag != nil {
		return flag.PlaceHolder == "FILE" || flag.PlaceHolder == "FOLDER"
	}
	return authoritiesVariable().MatchString(name)
}

// expand returns the value of an entry, with the home folder for ~ and $HOME in a path.
func (f *settingsFile) expand(e envfile.Entry) (string, error) {
	if !f.isPath(e.Name) {
		return e.Value, nil
	}
	path, err := f.Path(e)
	if e.Line == 0 && err != nil {
		return e.Value, nil // a shell has had its chance to replace variables
	}
	if e.Line == 0 && strings.Contains(path, " #") {
		f.note(f.errorAt(e, fmt.Errorf("the # in %q and everything after it are part of the path, not a comment", path)), false)
	}
	if e.Line > 0 && isOwn(e.Name) && f.isForeign(path) {
		return path, f.errorAt(e, fmt.Errorf("it reads as %s, which is a path of another system: write a full path of this computer", path))
	}
	if e.Name != ownPrefix+"STATE" || err == nil && hasJournal(path) {
		return path, err
	}
	for _, former := range f.formerFolders(e) {
		if hasJournal(former) {
			f.note(f.errorAt(e, fmt.Errorf("an earlier version put the deliveries into %q, so they stay there: stop holdmail pull, and move that folder to %q", former, path)), false)
			return former, nil
		}
	}
	return path, err
}

// isForeign reports whether a path is meant to be a full one, but would depend on the current folder or drive here. One
// that is in use stays valid.
func (f *settingsFile) isForeign(path string) bool {
	return rootedPath().MatchString(path) && !filepath.IsAbs(path) && !paths.Exists(path) && !paths.Exists(filepath.Join(f.StartFolder(), path))
}

// formerFolders returns the folders that an entry may have meant when ~ and a comment were parts of a path. The service
// starts in the home folder.
func (f *settingsFile) formerFolders(e envfile.Entry) []string {
	literal := e.Value
	if home, err := f.Path(envfile.Entry{Value: "~"}); err == nil && !filepath.IsAbs(literal) {
		literal = home + "/" + literal
	}
	all := []string{literal}
	folder, name := filepath.Split(literal)
	others, _ := os.ReadDir(folder) // if that fails, there is no such folder to use
	for _, other := range others {
		if rest, ok := strings.CutPrefix(other.Name(), name); ok && rest != strings.TrimSpace(rest) && strings.HasPrefix(strings.TrimSpace(rest), "#") {
			all = append(all, folder+other.Name())
		}
	}
	return all
}

func hasJournal(folder string) bool { return paths.Exists(filepath.Join(folder, JournalName)) }
