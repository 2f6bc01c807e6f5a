package recovery

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/whole"
)

func allocated(work func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	work()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestLongSettingsAreRefusedBeforeTheyAreParsed(t *testing.T) {
	long := []byte(strings.Repeat("A=1\n", 1<<20))
	for _, entry := range []string{settingsEntry, nightlyEntry, credentialEntry, dropInEntries + "limits.conf"} {
		backup := Content{Files: whole.Files{settingsEntry: nil}}
		backup.Files[entry] = long
		var err error
		used := allocated(func() { _, err = Relay{}.Plan(backup) })
		if err == nil || !strings.Contains(err.Error(), "is too long") || used > uint64(len(long)) {
			t.Errorf("%s: %v, after %d bytes were allocated; want a refusal that takes less than the file's %d", entry, err, used, len(long))
		}
	}
}

func TestAPlanGrowsLikeTheNumberOfVariables(t *testing.T) {
	for _, format := range []string{"OTHER_%d=1\n", "export HOLDMAIL_OTHER_%d=1\n"} {
		cost := func(n int) uint64 {
			var text strings.Builder
			for i := range n {
				fmt.Fprintf(&text, format, i)
			}
			return allocated(func() { plan(t, whole.Manifest{}, map[string]string{settingsEntry: text.String()}) })
		}
		if few, many := cost(200), cost(2000); many > 25*few {
			t.Errorf("%q: 200 variables allocate %d bytes, and 2000 allocate %d; want about ten times as much", format, few, many)
		}
	}
}
