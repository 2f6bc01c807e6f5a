package problemkind

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestEachRowHasAllParts(t *testing.T) {
	for i, r := range rows {
		if !regexp.MustCompile(`^[a-z]+(-[a-z]+)*$`).MatchString(string(r.Name)) {
			t.Errorf("the row after %s has the Name %q, want words in lower case with hyphens", rows[max(i-1, 0)].Name, r.Name)
			continue
		}
		if r.Key == "" {
			t.Errorf("%s has no Key, want %q", r.Name, Hash(string(r.Name)))
		}
		if !slices.Contains([]Source{Machine, Store, Losses, Queue, Relay}, r.Source) {
			t.Errorf("%s has no valid Source, want what its check reads: Machine, Store, Losses, Queue or Relay", r.Name)
		}
		if !slices.Contains([]Alert{Condition, Event, Loss}, r.Alert) {
			t.Errorf("%s has no valid Alert, want Condition if it can end, or else Event or Loss", r.Name)
		}
		if !slices.Contains([]Grace{"", AfterBoot, WhileOrdering, BriefOutage, FewHeartbeats}, r.Grace) {
			t.Errorf("%s has the Grace %q, which is unknown", r.Name, r.Grace)
		}
		for _, other := range r.Replaces {
			if other.Row().Alert != Condition {
				t.Errorf("%s replaces %q, want the Name of a Condition", r.Name, other)
			}
		}
	}
}

func TestEachRowHasItsOwnNameAndKey(t *testing.T) {
	sharing := []Kind{LeftBehind, RedisWarning, HookFailed} // Releases have stored one key for these. Their subjects differ.
	for i, r := range rows {
		for _, other := range rows[:i] {
			mayShare := slices.Contains(sharing, r.Name) && slices.Contains(sharing, other.Name)
			if r.Name == other.Name {
				t.Errorf("two rows have the Name %q", r.Name)
			} else if r.Key == other.Key && !mayShare {
				t.Errorf("%s has the Key of %s, want %q", r.Name, other.Name, Hash(string(r.Name)))
			}
		}
	}
}

// With another name or key, an upgrade would repeat an alert, resolve the old one, and forget a dismissal.
func TestStoredNamesAndKeysStay(t *testing.T) {
	text, err := os.ReadFile("testdata/keys.txt")
	if err != nil {
		t.Fatal(err)
	}
	stored := map[Kind]string{}
	for line := range strings.Lines(string(text)) {
		name, key, _ := strings.Cut(strings.TrimSpace(line), " ")
		stored[Kind(name)] = key
		if got := Kind(name).Row().Key; got != key {
			t.Errorf("the row %s has the Key %q, want %q, as in testdata/keys.txt", name, got, key)
		}
	}
	for _, r := range rows {
		if r.Name != "" && stored[r.Name] == "" {
			t.Errorf("testdata/keys.txt lacks the line \"%s %s\"", r.Name, Hash(string(r.Name)))
		}
	}
}

// sources returns the Go files below appliance by their paths, without the tests.
func sources(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir("../../..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		all[filepath.ToSlash(path)] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestEachKindHasARowAndACheck(t *testing.T) {
	all := sources(t)
	declared := regexp.MustCompile(`(\w+) += declare\(`).FindAllStringSubmatch(all["../../../internal/monitor/problemkind/table.go"], -1)
	if len(declared) != len(rows) {
		t.Errorf("table.go declares %d of %d kinds, want all", len(declared), len(rows))
	}
	used := map[string]bool{"OtherCondition": true, "OtherEvent": true} // Other programs have the checks for these.
	use := regexp.MustCompile(`problemkind\.(\w+)`)
	withoutRow := regexp.MustCompile(`\w+ +(problemkind\.)?Kind += "[^"]+"|(\bKind|\.Wrong|\.Of|\.Passed)\("[^"]+"`)
	for path, text := range all {
		if !strings.Contains(text, `/internal/monitor/problemkind"`) && !strings.Contains(path, "/internal/monitor/problemkind/") && !strings.Contains(path, "doctor/") {
			continue
		}
		for _, found := range withoutRow.FindAllString(text, -1) {
			t.Errorf("%s has a kind without a row: %s; declare it in table.go", path, found)
		}
		for _, found := range use.FindAllStringSubmatch(text, -1) {
			used[found[1]] = true
		}
	}
	for _, found := range declared {
		if !used[found[1]] {
			t.Errorf("problemkind.%s has no check: report it in relaydoctor or homedoctor with f.Wrong", found[1])
		}
	}
}
