package recovery

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/backups"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/storage/durable"
)

// UnitFolder is the STATE_DIRECTORY of holdmail-backup.service, by which the command knows that the unit runs it. Without
// NightlyFile the backups go there.
const UnitFolder = "/var/lib/holdmail-backups"

// NightlyFile stores the system service's Nightly. It contains no secret.
const NightlyFile = "/etc/holdmail/backup.json"

// Nightly says how the nightly backups are made.
type Nightly struct {
	Keys   []wholebackup.PublicKey `json:"recipients"`
	Folder string                  `json:"folder"` // "" if none is chosen yet
	Disk   string                  `json:"disk"`   // the mount point that Folder must have
	Keep   uint                    `json:"keep"`
	Onion  string                  `json:"serviceDir,omitempty"` // folder of the onion key, if the torrc does not name it
}

// ReadNightly reads NightlyFile. The error is fs.ErrNotExist if nightly backups are not set up.
func ReadNightly() (n Nightly, err error) {
	saved, err := os.ReadFile(installed.Path(NightlyFile))
	if err != nil {
		return n, err
	}
	text, err := durable.DecodeText(saved)
	if err == nil {
		err = json.Unmarshal([]byte(text), &n)
	}
	if err == nil && len(n.Keys) == 0 {
		err = errors.New("it has no public key")
	}
	if err != nil {
		return Nightly{}, fmt.Errorf("%s: %w; run holdmail setup --backups with --recipient or --new-key", installed.Path(NightlyFile), err)
	}
	return n, nil
}

// Save writes NightlyFile.
func (n Nightly) Save() error {
	text, _ := json.MarshalIndent(n, "", "  ") // strings and a number cannot fail
	return durable.TextFile{Path: installed.Path(NightlyFile)}.Replace(string(text) + "\n")
}

// CheckDisk returns an error unless the folder is there, on its disk.
func (n Nightly) CheckDisk() error {
	if paths.MountPoint(n.Folder) != n.Disk {
		return fmt.Errorf("the disk for backups is not mounted at %s, so nothing is written to %s", n.Disk, n.Folder)
	}
	if folder, err := os.Stat(n.Folder); err != nil || !folder.IsDir() {
		return fmt.Errorf("there is no folder %s: mount the right disk, or run holdmail setup --backups again", n.Folder)
	}
	return nil
}

// Nightly returns the settings for the nightly backups of a restored relay, and false if it had none. The backup was read
// from file, with the given keys. All other public keys are dropped, because a forged backup would name the forger's key.
func (c Content) Nightly(file string, keys []wholebackup.RecoveryKey) (n Nightly, dropped []wholebackup.PublicKey, ok bool) {
	var old Nightly
	if json.Unmarshal(c.Files[nightlyEntry], &old) != nil {
		return n, nil, false
	}
	for _, public := range old.Keys {
		if slices.ContainsFunc(keys, func(k wholebackup.RecoveryKey) bool { return k.Public() == public }) {
			n.Keys = append(n.Keys, public)
		} else {
			dropped = append(dropped, public)
		}
	}
	n.Keep = max(old.Keep, 2)
	source, _ := paths.SplitExisting(filepath.Dir(file))
	switch {
	case old.CheckDisk() == nil && hasBackupsOf(old.Folder, c.Manifest.Installation):
		n.Folder, n.Disk = old.Folder, old.Disk
	case forData(source) && paths.MountPoint(source) != "/" && hasBackupsOf(source, c.Manifest.Installation): // the disk is mounted elsewhere now
		n.Folder, n.Disk = source, paths.MountPoint(source)
	case diskPath().MatchString(filepath.Clean(old.Folder)) && old.Disk != "/": // backups fail until the disk is back
		n.Folder, n.Disk = filepath.Clean(old.Folder), old.Disk
	}
	return n, dropped, true
}

func hasBackupsOf(folder, installation string) bool {
	all, _ := backups.List(folder) // none if it cannot be read
	return slices.ContainsFunc(all, func(b backups.Numbered) bool { return b.Series == Series(installation, true) })
}
