package relaycmd

import (
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/owners"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
)

// unwrapUnlisted unwraps each pasted DID in typed, unless the list at path has it in that very spelling. An entry that
// was stored with a full stop can so be removed.
func unwrapUnlisted(path string, typed []string) (err error) {
	text, _ := owners.ReadFile(path) // the change of the list reports the error
	listed := strings.Fields(string(text))
	for i, owner := range typed {
		if strings.HasSuffix(owner, ".") && slices.Contains(listed, owner) {
			continue
		}
		if typed[i], err = cli.UnwrapDID(owner); err != nil {
			return err
		}
	}
	return nil
}
