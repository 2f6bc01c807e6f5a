package settings

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
)

// inheritedPath stands for the folders of the environment's PATH.
const inheritedPath = "$PATH"

// takeSearchPath takes in a line for PATH. Unlike other variables, it adds to the environment's value, which always exists.
// Its folders come first, unless the line says otherwise with $PATH.
func (f *settingsFile) takeSearchPath(e envfile.Entry) {
	before := f.searchPath
	if before == nil {
		before = []string{inheritedPath}
	}
	f.searchPath = nil
	for _, e.Value = range append(filepath.SplitList(e.Value), inheritedPath) {
		e.Value = strings.Trim(e.Value, `"`)
		if slices.Contains([]string{inheritedPath, "${PATH}", "%PATH%"}, systemName(e.Value)) {
			f.searchPath, before = append(f.searchPath, before...), nil
		} else if folder, err := f.Path(e); err != nil {
			f.note(err, false)
		} else if folder != "" {
			f.searchPath = append(f.searchPath, folder)
		}
	}
}

// InheritedPath returns the PATH without the folders of the file.
func (s Settings) InheritedPath() string { return s.file.inherited }

// SearchPath returns the PATH of the scripts of a pull that inherits the given one.
func (s Settings) SearchPath(inherited string) string {
	i := slices.Index(s.file.searchPath, inheritedPath)
	if i < 0 {
		return inherited
	}
	var folders []string
	for _, folder := range slices.Concat(s.file.searchPath[:i], filepath.SplitList(inherited), s.file.searchPath[i+1:]) {
		if !slices.Contains(folders, folder) {
			folders = append(folders, folder)
		}
	}
	return strings.Join(folders, string(filepath.ListSeparator))
}
