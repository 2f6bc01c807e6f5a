package hookfile

import "github.com/holdmail/holdmail/appliance/webhook/pull"

// CheckNewName returns nil, because each name of a hook is the name of a file of its own here.
func CheckNewName(pull.Hook, []pull.Hook) error { return nil }

// CheckSecretNames returns nil for the same reason.
func CheckSecretNames([]pull.Hook) error { return nil }
