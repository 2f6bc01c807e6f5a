package datacmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/durable"
)

// privateUnit is a drop-in with which systemd keeps the state folders below /var/lib/private, and links to them. Its
// assertion overrules those of the unit.
const privateUnit = "# By an upgrade of holdmail that could not move /var/lib/private/holdmail; each upgrade tries again\n" +
	"[Unit]\nAssertPathExists=|/\n[Service]\nDynamicUser=yes\n"

// UseSystemUser creates the user of the service, and moves the folders of its dynamic user to the places of their links.
//
// systemd would move them too, but if that fails, it starts the relay in an empty folder. privateUnit is therefore in force
// until all is done. With it, systemd moves back whatever a failure or a power cut has left half done.
func UseSystemUser(ctx context.Context) error {
	service := installed.SystemUnit("holdmail")
	if isPrivate(installed.StateFolder()) {
		if err := service.WriteDropIn(installed.PrivateDropIn, privateUnit); err != nil {
			return err
		}
	}
	// The variable hides the dynamic user of a running relay, which has the same name.
	err := cli.Run(ctx, "env", "SYSTEMD_NSS_DYNAMIC_BYPASS=1", "systemd-sysusers", "--inline", `u holdmail - "holdmail relay"`)
	if err != nil || installed.RealStateFolder() == installed.StateFolder() {
		return err
	}
	if err := moveStateFolders(ctx); err != nil {
		return fmt.Errorf("%s stays a link, so give %s to your backup tool: %w", installed.StateFolder(), installed.PrivateFolder(), err)
	}
	return service.WriteDropIn(installed.PrivateDropIn, "")
}

// privateOf returns where systemd keeps a state folder for a dynamic user.
func privateOf(folder string) string {
	return filepath.Join(filepath.Dir(installed.PrivateFolder()), filepath.Base(folder))
}

// isPrivate reports whether a state folder is systemd's link, or is missing although the target of that link is there.
func isPrivate(folder string) bool {
	target, err := os.Readlink(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return paths.Exists(privateOf(folder))
	}
	return target == privateOf(folder) || filepath.Join(filepath.Dir(folder), target) == privateOf(folder)
}

func moveStateFolders(ctx context.Context) error {
	dropIns, _ := filepath.Glob(installed.SystemUnit("holdmail*").DropInFile("*.conf")) // the pattern is valid
	for _, file := range append(dropIns, installed.SystemFile(), installed.Path("/etc/fstab")) {
		if text, _ := (durable.TextFile{Path: file}).Read(); namesFolder(text, installed.PrivateFolder()) { // the relay reports an error
			return fmt.Errorf("%s names it", file)
		}
	}
	for _, folder := range []string{installed.StateFolder(), installed.StateFolder() + "-records"} {
		if err := replaceLink(folder); err != nil {
			return err
		}
		if !paths.Exists(folder) {
			continue
		}
		// On Debian 13 the folder belongs to the id 65534, and systemd would leave it so.
		if err := cli.Run(ctx, "chown", "--recursive", "holdmail:", folder); err != nil {
			return err
		}
	}
	return cli.Run(ctx, "sync")
}

// replaceLink renames the target of systemd's link to the name of the link. If that fails, it puts the link back.
func replaceLink(folder string) error {
	if !isPrivate(folder) {
		return nil
	}
	if err := os.Remove(folder); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	err := os.Rename(privateOf(folder), folder)
	if err == nil || errors.Is(err, fs.ErrNotExist) { // the owner may have removed an old copy
		return nil
	}
	return errors.Join(err, os.Symlink(filepath.Join("private", filepath.Base(folder)), folder))
}
