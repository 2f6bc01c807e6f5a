package torcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/network/torrc"
	"github.com/holdmail/holdmail/appliance/internal/operator/localtor"
	"github.com/holdmail/holdmail/appliance/internal/operator/torhost"
	"github.com/holdmail/holdmail/storage/durable"
)

var errNoTor = errors.New("there is no Tor on this machine: install it (sudo apt install tor)")

// write sets up Tor and the relay, and prints what it changes. It leaves files alone that are already right. It never
// replaces the name that the relay has.
func (s Setup) write(ctx context.Context, site *Site) error {
	if !localtor.IsInstalled() {
		return errNoTor
	}
	relay := s.relay(ctx)
	if err := relay.MayChange(); err != nil {
		return err
	}
	if err := site.checkKey(); err != nil {
		return err
	}
	old := site.text()
	dropIn, err := site.Connect(ctx)
	if err != nil {
		return cli.AsRoot(err)
	}
	name, err := s.awaitName(ctx, site)
	if err != nil {
		if state := site.state(ctx); state != "" && state != "active" {
			err = errors.Join(err, site.revive(ctx, old))
		}
		return errors.Join(err, asError(site.lostKey()))
	}
	cli.WarnIfInMemory(site.dir, "the key of the onion address")
	if site.relay.OnionName != "" && site.relay.OnionName != name {
		return asError(site.keyIsGone())
	}
	if err := s.changeRelay(ctx, relay, site, name, dropIn); err != nil {
		return cli.AsRoot(err)
	}
	return s.printAddress(name, site.relay)
}

// checkKey returns an error if Tor would stop serving the relay's name, or could not use the folder's key. Tor may
// create a key in an empty folder, because the owner needs a new name to give the old one up.
func (s *Site) checkKey() error {
	name, given := nameIn(s.dir), s.relay.OnionName
	if dir := s.folderOfName(); dir != "" && name != given {
		giveUp := "move that folder away first"
		if name != "" {
			giveUp = "run " + installed.How().Command("config set ") + nameSetting + "=" + name + " first"
		}
		return fmt.Errorf("the key of the relay's address %s is in %s, not in %s: leave out --service-dir; or, to give up that address, %s", given, dir, s.dir, giveUp)
	}
	broken := s.hasBrokenKey()
	switch {
	case given != "" && (broken || name != "" && name != given):
		return asError(s.keyIsGone())
	case broken:
		return fmt.Errorf("the file %s in %s is missing or damaged: put it back, or move the folder away", secretKey, s.dir)
	}
	return nil
}

// secretKeySize is the length of Tor's file with a secret key, which starts with "==".
const secretKeySize = 96

// hasBrokenKey reports whether the secret key is missing beside its public key, is blank, or is cut off. Tor passes such a
// folder as valid, and exits when it loads the key.
func (s *Site) hasBrokenKey() bool {
	key, err := os.ReadFile(filepath.Join(s.dir, secretKey))
	if err != nil {
		return errors.Is(err, fs.ErrNotExist) && paths.Exists(filepath.Join(s.dir, publicKey))
	}
	return len(bytes.Trim(key, "\x00")) == 0 || bytes.HasPrefix(key, []byte("==")) && len(key) != secretKeySize
}

func (s *Site) hasSecret() bool { return paths.Exists(filepath.Join(s.dir, secretKey)) }

// Connect makes Tor serve the relay, and warns of what Tor does otherwise than the relay's settings expect. It returns
// the drop-in that the relay's service needs, or "". Tor gets no configuration that it rejects.
func (s *Site) Connect(ctx context.Context) (dropIn string, err error) {
	if err := s.adoptKey(); err != nil {
		return "", err
	}
	s.ask(ctx) // Tor rejects a folder of another user
	old := s.text()
	changed, err := s.writeTorrc(ctx)
	if err != nil {
		_, errFolder := s.name()
		if errors.Is(errFolder, torhost.ErrNoName) {
			errFolder = nil
		}
		return "", errors.Join(err, errFolder)
	}
	warn(s.singleHop())
	dropIn, err = s.socketDropIn()
	if err != nil {
		return "", err
	}
	if dropIn != "" {
		if err := allowInAppArmor(ctx, s.relay.Onion.Listen); err != nil {
			return "", err
		}
	}
	if err := s.reload(ctx, changed); err != nil {
		return "", errors.Join(s.stopped(), err, s.revive(ctx, old))
	}
	return dropIn, asError(s.misled())
}

// WarnOfProxy warns if the relay's proxy is not a port of this Tor.
func (s *Site) WarnOfProxy() { warn(s.otherProxy()) }

func warn(all []doctor.Finding) {
	for _, f := range all {
		if advice := f.Do + f.Hint; advice != "" {
			f.Text += ": " + advice
		}
		cli.Warn("%s", f.Text)
	}
}

// writeTorrc puts the service into the torrc, if Tor accepts the result. It leaves a service alone that the owner's own
// lines configure.
func (s *Site) writeTorrc(ctx context.Context) (changed bool, err error) {
	f := s.file()
	text, err := f.Read()
	if err != nil {
		return false, err
	}
	edit, err := localtor.WithBlock(text, s.wanted())
	_, served := s.service()
	switch {
	case errors.Is(err, torrc.ErrMarks):
		return false, fmt.Errorf("%s: %w", f.Path, err)
	case served && (s.blockDir == "" || !sameFolder(s.blockDir, s.dir)):
		cli.PrintWritten(f.Path, false)
		return false, asError(s.misled())
	case errors.Is(err, torrc.ErrTaken) && s.HasKey(), err == nil && edit.Text == text:
		cli.PrintWritten(f.Path, false)
		return false, asError(s.rejected())
	case err != nil:
		return false, fmt.Errorf("%s: %w", f.Path, err)
	}
	inForce, unknown := s.tor.Try(ctx, edit.Text)
	if _, rejected := errors.AsType[*localtor.Rejection](unknown); rejected {
		return false, fmt.Errorf("%s is unchanged, because Tor rejects the new version: %w", f.Path, unknown)
	}
	if err := context.Cause(ctx); err != nil {
		return false, err
	}
	if err := checkParent(s.dir, inForce.DataDir); err != nil && unknown == nil {
		return false, fmt.Errorf("%s is unchanged, because Tor would stop: %w", f.Path, err)
	}
	if _, err := cli.Replace(f, text, edit.Text); err != nil {
		return false, err
	}
	s.inForce, s.unknown, s.blockDir = inForce, unknown, s.dir
	printLines("removed from holdmail's block:", edit.Removed)
	printLines("moved out of holdmail's block, and still in force:", edit.Moved)
	return true, nil
}

// file returns the torrc. Each change keeps the old text in a copy.
func (s *Site) file() durable.TextFile {
	return durable.TextFile{Path: s.tor.Torrc, Backup: s.tor.Torrc + time.Now().UTC().Format(".20060102T150405Z.bak")}
}

// checkParent returns an error for a folder that Tor passes as valid, but cannot create. Tor creates its data folder first.
func checkParent(dir, dataDir string) error {
	parent := filepath.Dir(filepath.Clean(dir))
	if dataDir == "" && (parent == "/var/lib/tor" || filepath.Base(parent) == ".tor") || dataDir != "" && sameFolder(parent, dataDir) {
		return nil
	}
	if _, err := os.Stat(parent); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("it cannot create %s: create %s for Tor's user, or choose another --service-dir", dir, parent)
	}
	return nil
}

func printLines(title string, lines []string) {
	if len(lines) > 0 {
		fmt.Println(title)
	}
	for _, line := range lines {
		fmt.Println("   ", terminal.Line(line))
	}
}

// keyPatience is how long Tor gets to replace a name that has no key.
const keyPatience = 2 * time.Second

// awaitName waits until Tor has created the service, and returns its onion name.
func (s Setup) awaitName(ctx context.Context, site *Site) (name string, err error) {
	fmt.Println("waiting for Tor to create the address ...")
	start, failed := time.Now(), false
	timeout := s.poll(ctx, site, func(ctx context.Context) bool {
		name, err = site.name()
		if errors.Is(err, torhost.ErrNoName) {
			failed = site.state(ctx) == "failed"
			return failed
		}
		return err != nil || site.hasSecret() || time.Since(start) >= keyPatience
	})
	switch {
	case failed:
		return "", site.stopped()
	case timeout != nil && (err != nil || ctx.Err() != nil):
		return "", s.explainTimeout(ctx, site, errors.Join(err, checkSocks(s.socks(site))))
	}
	return name, err
}
