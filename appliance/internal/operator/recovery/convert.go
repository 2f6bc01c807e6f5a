package recovery

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/storage/durable"
)

// SettingsNotText is the error for a backup whose settings are not text. A restore cannot do without them, because they
// say who may use the relay, and how long it keeps mail. So the owner converts a copy, which the next restore reads.
type SettingsNotText struct {
	Copy  string // the path for that copy
	saved []byte
	cause error
}

func (e *SettingsNotText) Error() string { return "the settings in the backup: " + e.cause.Error() }

// SetAside writes the copy.
func (e *SettingsNotText) SetAside() error {
	_, err := Put(filepath.Dir(e.Copy), filepath.Base(e.Copy), e.saved, 0o600)
	return err
}

// withTextSettings returns the backup with the owner's copy in place of settings that are not text.
func (r Relay) withTextSettings(backup Content) (Content, error) {
	saved := backup.Files[settingsEntry]
	if len(saved) > maxSettingsBytes { // plan refuses them, and decodes nothing
		return backup, nil
	}
	_, cause := durable.DecodeText(saved)
	if cause == nil {
		return backup, nil
	}
	sum := sha256.Sum256(saved) // the copy from another backup must not count
	path := filepath.Join(r.ReadingFolder(), fmt.Sprintf("holdmail-%x.env", sum[:8]))
	converted, err := envfile.ReadSaved(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return backup, err
	}
	if len(envfile.Variables(string(converted))) == 0 { // it is missing, still not text, or emptied by a failed conversion
		return backup, &SettingsNotText{Copy: path, saved: saved, cause: cause}
	}
	backup.Files = maps.Clone(backup.Files)
	backup.Files[settingsEntry] = converted
	return backup, nil
}
