package table

import "strings"

// The prefixes of the records that people want to have counted, for example after a restore.
const (
	DIDs     = "did/"
	Aliases  = "alias/"
	Personas = "persona/"
	Parcels  = "parcel/"
	Parts    = "part/"
)

// Kind is the records whose keys begin with a prefix.
type Kind struct {
	Prefix string
	Name   string // for people, in the plural
}

// Kinds returns the kinds that are counted apart. A record is of the first one that Has its key, and the last one has all keys.
func Kinds() []Kind {
	return []Kind{
		{DIDs, "OpenPayload DIDs"},
		{Aliases, "OpenPayload aliases"},
		{Personas, "OpenPayload personas"},
		{Parcels, "OpenPayload messages and chunk sets"},
		{Parts, "OpenPayload envelopes and chunks"},
		{"", "other rows"},
	}
}

// Has reports whether a key begins with the prefix of the kind.
func (k Kind) Has(key string) bool { return strings.HasPrefix(key, k.Prefix) }
