package appliance

import (
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/engine"
	"github.com/holdmail/holdmail/storage/bolt"
)

// ErrInUse means that a running relay has locked the database.
var ErrInUse = bolt.ErrInUse

// IsEmpty reports whether the store that c names keeps nothing that its owner would miss: no mail, policy, webhook
// delivery or record of OpenPayload. A missing file and a store in memory are empty. IsEmpty changes and creates nothing,
// and takes a few seconds at most. The error is ErrInUse if a running relay has the file open.
func IsEmpty(c config.Config) (bool, error) { return engine.IsEmpty(c) }

// LastStore returns c with the store and the operator's socket of the relay's last start. It returns false if that store
// is the one that c names, or is not known. It changes nothing.
func LastStore(c config.Config) (config.Config, bool) { return engine.LastStore(c) }
