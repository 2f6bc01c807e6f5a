package inbox

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
)

// shownLines returns the lines of recordFile for the entries with these numbers.
func shownLines(first, last int) (lines []byte) {
	for n := first; n <= last; n++ {
		lines = fmt.Appendf(lines, "\n%06d-%s time%[1]d", n, idOf(fmt.Sprint(n)))
	}
	return lines
}

// wantLines checks that a log has the entries from first to last, and none of the next. It searches for each, and for all.
func wantLines(t *testing.T, l idLog, first, last int) {
	t.Helper()
	var ids []string
	want, each := map[string]string{}, map[string]string{}
	for n := max(1, first-50); n <= last+50; n++ {
		id := idOf(fmt.Sprint(n))
		if first <= n && n <= last {
			want[id] = fmt.Sprint("time", n)
		}
		found, err := l.find(id)
		check(t, err)
		maps.Copy(each, found)
		ids = append(ids, id)
	}
	all, err := l.find(ids...)
	check(t, err)
	highest, err := l.highest()
	check(t, err)
	if !maps.Equal(each, want) || !maps.Equal(all, want) || highest != last {
		t.Errorf("found %d singly and %d at once, up to number %d; want the same %d, up to %d", len(each), len(all), highest, len(want), last)
	}
}

func TestALogFindsItsLinesWhateverBecomesOfItsIndex(t *testing.T) {
	for name, tt := range map[string]struct {
		change      func(lines, index string) error
		first, last int
	}{
		"unchanged":         {func(_, _ string) error { return nil }, 1, 1300},
		"a few more lines":  {func(lines, _ string) error { return idLog(lines).add(shownLines(1301, 1310), false) }, 1, 1310},
		"without the index": {func(_, index string) error { return os.Remove(index) }, 1, 1300},
		"a cut index":       {func(_, index string) error { return os.Truncate(index, 1000) }, 1, 1300},
		"an earlier log":    {func(lines, _ string) error { return os.WriteFile(lines, shownLines(1, 900), 0o600) }, 1, 900},
		"another log":       {func(lines, _ string) error { return os.WriteFile(lines, shownLines(21, 1400), 0o600) }, 21, 1400},
		"a cut line, zeros": {func(lines, _ string) error {
			damage := "\n009999-cut" + strings.Repeat("\x00", maxUnindexed)
			return idLog(lines).add(append([]byte(damage), shownLines(1301, 1302)...), false)
		}, 1, 1302},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), recordFile)
			check(t, idLog(path).add(shownLines(1, 1300), false))
			check(t, tt.change(path, path+indexSuffix))
			wantLines(t, idLog(path), tt.first, tt.last)
		})
	}
}

// A line that is changed behind the index is found only by a search that reads it.
func TestReadingNewMailReadsNoOldLinesOfTheLogs(t *testing.T) {
	in, old := Inbox(t.TempDir()), shownLines(1, 2000)
	check(t, os.WriteFile(in.path(recordFile), old, 0o600))
	check(t, in.Convert(t.Context(), nil))
	changed := strings.Replace(string(old), "000007-"+idOf("7"), "999999-"+idOf("new"), 1)
	check(t, os.WriteFile(in.path(recordFile), []byte(changed), 0o600))
	store := in.Store()
	for _, envelope := range []string{"1", "1000", "2000", "new"} {
		check(t, store.Save(client.Message{Envelope: envelope}))
	}
	check(t, store.Sync())
	var got []string
	check(t, in.ShowNew(t.Context(), func(e Entry) error { got = append(got, e.seenName()); return nil }))
	if want := []string{"002001-" + idOf("new")}; !slices.Equal(got, want) {
		t.Errorf("shown are %v, want %v", got, want)
	}
}
