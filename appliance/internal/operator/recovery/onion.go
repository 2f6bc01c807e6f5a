package recovery

import (
	"bytes"
	"encoding/base32"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"filippo.io/edwards25519"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/onion"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/storage/durable"
)

// The files of an onion service. Without authorized_clients, a restricted service would be open to everyone.
const (
	onionKey     = "hs_ed25519_secret_key"
	onionName    = "hostname"
	onionClients = "authorized_clients"
)

// The file with the key has a header, and then the secret scalar and the seed of its signatures.
const (
	keyHeader = "== ed25519v1-secret: type0 ==\x00\x00\x00"
	keyBytes  = 64
)

// OnionName returns the name whose key is in a folder of Tor, or "".
func OnionName(folder string) string {
	name, _ := readIn(folder, onionName)
	key, _ := readIn(folder, onionKey)
	return nameOf(wholebackup.Files{onionName: name, onionKey: key})
}

func nameOf(service wholebackup.Files) string {
	name := strings.TrimSpace(string(service[onionName]))
	if !onion.Valid(name) || len(service[onionKey]) == 0 || isOtherKey(service[onionKey], name) {
		return ""
	}
	return name
}

// isOtherKey reports whether a key file in Tor's format is cut off, or is the key of another name. Tor corrects the file
// with the name only when it loads the key.
func isOtherKey(file []byte, name string) bool {
	key, known := bytes.CutPrefix(file, []byte(keyHeader))
	if !known {
		return false
	}
	if len(key) != keyBytes {
		return true
	}
	// Tor takes the scalar as it is, and other programs write some that are not clamped.
	var wide [64]byte
	copy(wide[:], key[:keyBytes/2])
	scalar, _ := edwards25519.NewScalar().SetUniformBytes(wide[:]) // the length is right
	public := new(edwards25519.Point).ScalarBaseMult(scalar).Bytes()
	named, _ := base32.StdEncoding.DecodeString(strings.ToUpper(name[:len(name)-len(".onion")])) // the name is valid
	return !bytes.HasPrefix(named, public)
}

// HasOnion reports whether a folder of Tor has all files of a service.
func HasOnion(folder string, service wholebackup.Files) bool {
	for name, text := range service {
		if present, err := readIn(folder, name); err != nil || !bytes.Equal(present, text) {
			return false
		}
	}
	return true
}

// UseOnionFolder makes Gather look for the key of the onion address in a folder, and set NoOnionKey without it. It ignores "".
func (r *Relay) UseOnionFolder(folder string) {
	if folder != "" {
		r.OnionFolders, r.onionNamed = append([]string{folder}, r.OnionFolders...), true
	}
}

func (g *gatherer) onion() {
	want := g.relay.Config.OnionName
	for i, folder := range g.relay.OnionFolders {
		name := OnionName(folder)
		if name != "" && (name == want || want == "" && i == 0 && (g.relay.System || g.relay.onionNamed)) {
			if g.addSecrets("the key of "+name, onionEntries, folder, ".") {
				g.Manifest.Onion = name
			}
			return
		}
	}
	if g.relay.onionNamed {
		const what = "the key of the onion address"
		why := "it cannot be read in " + g.relay.OnionFolders[0] + ", or is that of another address"
		g.miss(what, why)
		g.NoOnionKey = errors.New(what + ": " + why)
	} else if want != "" {
		g.miss("the key of "+want, "it cannot be read in "+strings.Join(g.relay.OnionFolders, " or ")+", or another key is in its place; --service-dir names another folder")
	}
}

// PutOnion writes the files of a service into a folder of Tor, owned by root. It renames a staging folder, so Tor finds
// either the complete service or nothing. If another service was there, it returns the path under which that is kept.
func PutOnion(folder string, service wholebackup.Files) (kept string, err error) {
	if err := os.MkdirAll(filepath.Dir(folder), 0o700); err != nil {
		return "", err
	}
	root, err := os.OpenRoot(filepath.Dir(folder))
	if err != nil {
		return "", err
	}
	defer root.Close()
	name := filepath.Base(folder)
	incomplete := name + ".incomplete"
	if err := root.RemoveAll(incomplete); err != nil {
		return "", err
	}
	for file, text := range service {
		if _, err := (Folder{root: root}).put(filepath.Join(incomplete, file), text, 0o600); err != nil {
			return "", err
		}
	}
	if _, err := root.Lstat(name); err == nil {
		kept = freeName(root, name)
		if err := root.Rename(name, kept); err != nil {
			return "", err
		}
		kept = filepath.Join(root.Name(), kept)
	}
	if err := root.Rename(incomplete, name); err != nil {
		return kept, err
	}
	return kept, Folder{root: root}.sync(".")
}

// GiveOnion gives a service that PutOnion has written to Tor's user. It leaves any other folder alone.
func GiveOnion(folder string, to Owner) error {
	root, err := os.OpenRoot(filepath.Dir(folder))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer root.Close()
	name := filepath.Base(folder)
	if file, err := root.Lstat(name); err != nil || ownerOf(file).User != 0 {
		return nil // torhost.ServiceName explains what Tor rejects
	}
	if _, err := give(root, name, to); err != nil {
		return fmt.Errorf("giving %s to Tor: %w", folder, err)
	}
	return nil
}

const (
	// keysFile is in the data folder. It has a line for each onion name that a backup has had the key of: the name, and the
	// number from which backups lack the key, or 0.
	keysFile = "backup.keys"
	// lastKeyFile is in the data folder, and has the last such name of a complete backup. Earlier releases and a restore write
	// only this file.
	lastKeyFile = "backup.onion"
)

// OnionAddress returns the onion name that the settings give a relay, or "".
func OnionAddress(c config.Config) string {
	if u, err := url.Parse(c.PublicURL); err == nil && c.OnionName == "" && onion.Valid(u.Hostname()) {
		return strings.ToLower(u.Hostname())
	}
	return c.OnionName
}

// SavedKeys records which onion keys the encrypted backups of an installation have, because this machine cannot read them.
//
// It also counts incomplete backups and former names, so that rotation never removes the last copy of a key. The relay's
// warning must err to the other side, and therefore trusts only lastKeyFile: see backupstate.UnsavedOnion.
type SavedKeys struct {
	Folder string // the data folder
}

// Has reports whether a backup has had the key of an onion name.
func (s SavedKeys) Has(name string) bool {
	_, saved := s.read()[name]
	return saved
}

// Add records that the newest backup has the key of an onion name.
func (s SavedKeys) Add(name string) error {
	all := s.read()
	all[name] = 0
	return s.save(all)
}

// LacksFrom returns the number from which backups lack the key of a name that Has reports. next is the number of a backup
// that lacks it, and is the result if the one before has the key, or if that is unknown.
func (s SavedKeys) LacksFrom(name string, next int) (first int, err error) {
	all := s.read()
	if first := all[name]; first > 0 && first <= next {
		return first, nil
	}
	all[name] = next
	return next, s.save(all)
}

func (s SavedKeys) read() map[string]int {
	all := map[string]int{}
	for _, file := range []string{lastKeyFile, keysFile} {
		text, _ := readIn(s.Folder, file) // the file is missing before the first such backup
		for line := range strings.Lines(string(text)) {
			if name, number, _ := strings.Cut(strings.TrimSpace(line), " "); onion.Valid(name) {
				all[name], _ = strconv.Atoi(number) // without a number, each backup may have the key
			}
		}
	}
	return all
}

func (s SavedKeys) save(all map[string]int) error {
	var text []byte
	for _, name := range slices.Sorted(maps.Keys(all)) {
		text = fmt.Appendln(text, name, all[name])
	}
	return durable.ReplaceFile(filepath.Join(s.Folder, keysFile), text, 0o644)
}
