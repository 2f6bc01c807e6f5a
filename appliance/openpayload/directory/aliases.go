package directory

import (
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/lazy"
	"github.com/holdmail/holdmail/appliance/openpayload"
	"github.com/holdmail/holdmail/storage/table"
)

const maxAliases = 8 // of a DID

var aliasForm = lazy.Regexp(`^[a-z0-9._-]{1,64}$`)

func normalAlias(text string) string { return strings.ToLower(strings.TrimSpace(text)) }

func (r *Record) addAlias(tx *table.Tx, alias string) error {
	switch {
	case !aliasForm().MatchString(alias):
		return openpayload.InvalidAlias.Errorf("an alias has 1 to 64 characters: letters in lower case, digits, and . _ -")
	case len(r.Aliases) == maxAliases:
		return openpayload.InvalidAlias.Errorf("a DID has at most %d aliases", maxAliases)
	case tx.Get(aliasRows+alias, new(string)):
		return openpayload.AliasTaken.Errorf("this alias is taken")
	}
	tx.Put(aliasRows+alias, r.DID)
	r.Aliases = append(r.Aliases, alias)
	return nil
}

func (r *Record) removeAlias(tx *table.Tx, alias string) error {
	i := slices.Index(r.Aliases, alias)
	if i < 0 {
		return openpayload.NotFound.Errorf("the DID does not have this alias")
	}
	tx.Delete(aliasRows + alias)
	r.Aliases = slices.Delete(r.Aliases, i, i+1)
	return nil
}
