package backups

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
)

// Databases is the series of the backups that Create makes.
const Databases = ".db"

// Numbered is a complete backup in a folder. All series in a folder draw from one sequence of numbers.
type Numbered struct {
	Path   string
	Number int
	Series string // the end of its name
}

var numbered = lazy.Regexp(`^holdmail-([0-9]{4,9})(\.db|-[0-9a-f]{8}\.tar(?:\.age)?)$`)

// List returns the numbered backups in a folder, the newest first.
func List(folder string) (all []Numbered, err error) {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if m := numbered().FindStringSubmatch(e.Name()); m != nil {
			n, _ := strconv.Atoi(m[1]) // has at most nine digits
			all = append(all, Numbered{filepath.Join(folder, e.Name()), n, m[2]})
		}
	}
	slices.SortStableFunc(all, func(a, b Numbered) int { return cmp.Compare(b.Number, a.Number) })
	return all, nil
}

// nextPath returns the path of the next backup of a series. It removes what killed backups of that series have left.
func nextPath(folder, series string) (string, error) {
	all, err := List(folder)
	if err != nil {
		return "", err
	}
	entries, _ := os.ReadDir(folder) // List has read it
	for _, e := range entries {
		name, left := strings.CutSuffix(e.Name(), incomplete)
		if m := numbered().FindStringSubmatch(name); left && m != nil && m[2] == series {
			_ = os.Remove(filepath.Join(folder, e.Name())) // it only takes space
		}
	}
	return validPath(folder, append(all, Numbered{})[0].Number+1, series)
}

// NumberAbove makes sure that a backup in a folder gets a number above last, and returns that number. A caller that
// remembers the last number thereby keeps the order when backups are moved away. It returns 0 for a backup with a name of
// its own. It must come before Finish.
func (b *File) NumberAbove(last int) (int, error) {
	if !b.numbered {
		return 0, nil
	}
	number, _ := strconv.Atoi(numbered().FindStringSubmatch(filepath.Base(b.path))[1]) // validPath has checked it
	number = max(number, last+1)
	path, err := validPath(filepath.Dir(b.path), number, b.series)
	if err != nil {
		return 0, err
	}
	b.path = path
	return number, nil
}

func validPath(folder string, number int, series string) (string, error) {
	path := filepath.Join(folder, fmt.Sprintf("holdmail-%04d%s", number, series))
	if !numbered().MatchString(filepath.Base(path)) {
		return "", fmt.Errorf("%s is not a valid backup name: use another folder", path)
	}
	return path, nil
}
