//go:build !linux

package hookfile

import (
	"fmt"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// The secrets of a hook are in a file with its name, and here two names may lead to one file.

// otherFile matches a last dot, which Windows drops, and the short names that it gives to other files.
var otherFile = lazy.Regexp(`\.$|^[^.]{1,6}~\d+(\.|$)`)

func isReserved(name string) bool {
	return paths.IsWindowsDevice(name) || otherFile().MatchString(name)
}

// CheckNewName returns an error unless a new hook could have a secret, now or later.
func CheckNewName(h pull.Hook, others []pull.Hook) error {
	if isReserved(h.Name) {
		return fmt.Errorf("the name %s is reserved on Windows, so it cannot name the file of a secret: choose another name", h.Name)
	}
	for _, other := range others {
		if strings.EqualFold(h.Name, other.Name) {
			return fmt.Errorf("there is already a hook %s, and names of files ignore case here: choose another name than %s", other.Name, h.Name)
		}
	}
	return nil
}

// CheckSecretNames returns an error unless each hook with a sender has a file of its own for its secrets.
func CheckSecretNames(hooks []pull.Hook) error {
	names := map[string]string{} // by their lower case
	for _, h := range hooks {
		if h.Verify == "" {
			continue
		}
		if isReserved(h.Name) {
			return fmt.Errorf("the hook %s cannot have a secret, because Windows reserves that name for files: rename it in its line, and set its secret", h.Name)
		}
		if other, taken := names[strings.ToLower(h.Name)]; taken {
			return fmt.Errorf("the hooks %s and %s would share one secret, because names of files ignore case here: rename one in its line, and set the secrets of both", other, h.Name)
		}
		names[strings.ToLower(h.Name)] = h.Name
	}
	return nil
}
