package homecmd

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/appliance/doctor"
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
)

const (
	dismissedName = "pull-dismissed.json"
	maxDismissed  = 1000 // besides those of the latest call
)

// Dismiss makes Findings leave out the past events among found until there are more, and keeps what was dismissed before.
func (d Check) Dismiss(_ context.Context, found []doctor.Finding) error {
	latest := doctor.Dismiss(found)
	if len(latest) == 0 {
		return nil
	}
	state, err := d.stateFolder(d.State)
	if err != nil {
		return err
	}
	if d.home != "" && !paths.Exists(state) { // root would make a folder that the service cannot use
		return fmt.Errorf("%s is missing: start holdmail pull first", state)
	}
	b, err := json.Marshal(WithDismissed(readDismissed(state), latest))
	if err != nil {
		return err
	}
	if err := durable.MakeFolder(state); err != nil {
		return err
	}
	// The file has only hashes and times. The user of the service must be able to read it if root has written it.
	return durable.ReplaceFile(filepath.Join(state, dismissedName), b, 0o644)
}

// WithDismissed adds the latest dismissals to earlier ones, of which it keeps a bounded number.
func WithDismissed(earlier, latest doctor.Dismissed) doctor.Dismissed {
	all := newest(earlier)
	maps.Copy(all, latest)
	return all
}

// newest returns up to maxDismissed entries.
func newest(all doctor.Dismissed) doctor.Dismissed {
	keys := slices.SortedFunc(maps.Keys(all), func(a, b string) int { return all[b].Compare(all[a]) })
	kept := doctor.Dismissed{}
	for _, key := range keys[:min(len(keys), maxDismissed)] {
		kept[key] = all[key]
	}
	return kept
}

// readDismissed returns nothing for a file that is missing or damaged. The problems then show again.
func readDismissed(state string) (all doctor.Dismissed) {
	b, err := os.ReadFile(filepath.Join(state, dismissedName))
	if err != nil || json.Unmarshal(b, &all) != nil {
		return nil
	}
	return all
}
