package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/operator/datacmd"
	"github.com/holdmail/holdmail/appliance/internal/operator/localtor"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/operator/torcmd"
	"github.com/holdmail/holdmail/appliance/status"
)

// unfinishedText is a drop-in that keeps a partly restored service from starting, even after a power cut. Its assertion,
// that / does not exist, always fails.
const unfinishedText = "# holdmail restore removes this file when it has finished. Run it again.\n[Unit]\nAssertPathExists=!/\n"

// stop stops the relay until start is called, or undo.
func (s *restoration) stop(ctx context.Context) (undo func() error, err error) {
	undo = func() error { return nil }
	if !s.relay.managed {
		if _, err := control.Status(ctx, s.relay.Config.ControlSocket); err == nil {
			return undo, errors.New("the relay is running: stop it first")
		}
		return undo, nil
	}
	service := s.relay.service.Service()
	wasRunning := service.IsActive(ctx)
	// After an interrupted restore, undo must leave the relay stopped.
	if !paths.Exists(service.DropInFile(installed.UnfinishedDropIn)) {
		undo = func() error {
			if err := s.allowStart(context.WithoutCancel(ctx)); err != nil || !wasRunning {
				return err
			}
			return s.relay.service.Restart(context.WithoutCancel(ctx))
		}
	}
	fmt.Println("stopping the relay ...")
	if err := service.WriteDropIn(installed.UnfinishedDropIn, unfinishedText); err != nil {
		return undo, err
	}
	if err := service.ReloadFiles(ctx); err != nil {
		return undo, err
	}
	return undo, service.Stop(ctx)
}

func (s *restoration) allowStart(ctx context.Context) error {
	service := s.relay.service.Service()
	if err := service.WriteDropIn(installed.UnfinishedDropIn, ""); err != nil {
		return err
	}
	return service.ReloadFiles(ctx)
}

// start starts the restored relay, and tests it.
func (s *restoration) start(ctx context.Context) error {
	if !s.relay.managed {
		if installed.How() == status.Container && s.relay.SettingsFile == installed.FileForServe() {
			fmt.Printf("restored. Start the container, which reads %s.\n\n", s.relay.SettingsFile)
		} else {
			fmt.Printf("restored. Start the relay with this command, because it is open to everybody without its settings:\n\n    holdmail serve --env-file %s\n\n", terminal.ShellWord(s.relay.SettingsFile))
		}
		printRecovery(s.Config)
		return nil
	}
	if err := s.allowStart(ctx); err != nil {
		return err
	}
	fmt.Println("starting the relay ...")
	if err := s.relay.service.Service().Enable(ctx); err != nil {
		return err
	}
	if err := s.relay.service.Restart(ctx); err != nil {
		return fmt.Errorf("all files are restored, but the relay does not start; its settings are in %s: %w", s.relay.SettingsFile, err)
	}
	if _, err := cli.SelftestHere(ctx, s.Config, client.SelftestOptions{}); err != nil {
		return fmt.Errorf("the restored relay runs, but its selftest fails; see holdmail doctor: %w", err)
	}
	fmt.Println("restored and running.", access(s.Config))
	printRecovery(s.Config)
	return nil
}

// printRecovery says how the owner gets back what opens the restored mail and webhooks.
func printRecovery(c config.Config) {
	address := "URL"
	if c.Endpoint() != "" {
		address = relaycli.ForSenders(c, status.Snapshot{}).URL
	}
	fmt.Printf("No backup has the identity that opens your mail. If it is lost, recover it with its phrase, as your own user: holdmail identity import --relay %s\n",
		terminal.ShellWord(address))
	fmt.Fprintln(os.Stderr, userFolderText(c))
	if c.Webhook.On() {
		fmt.Fprintln(os.Stderr, "If a home computer's key is lost, the relay accepts webhooks that nobody can open. Then pair again, replace the old code in "+
			"CONCH_RELAY_SETUP, and give the senders new URLs: see docs/webhooks-home.md#a-lost-key")
	}
}

// replaceDropIn writes a drop-in of the service, or removes it if text is "". It keeps a copy of a different old one.
func (s *restoration) replaceDropIn(name installed.DropIn, text string) error {
	service := s.relay.service.Service()
	old, err := service.ReadDropIn(name)
	if err != nil || old == text {
		return err
	}
	if old != "" {
		path := service.DropInFile(name)
		if err := s.put(filepath.Dir(path), string(name)+".replaced", []byte(old), 0o644); err != nil {
			return err
		}
		s.kept(path, path+".replaced")
	}
	return service.WriteDropIn(name, text)
}

// writeUnit writes the drop-ins that the settings need.
func (s *restoration) writeUnit(ctx context.Context) (err error) {
	if s.relay.managed && s.DropIn != "" {
		if err := s.replaceDropIn(installed.RestoredDropIn, s.DropIn); err != nil {
			return err
		}
	}
	if !s.relay.System {
		return nil
	}
	for name, text := range s.relay.service.DropInsFor(s.Config) {
		if err := s.replaceDropIn(name, text); err != nil {
			return err
		}
	}
	text := ""
	if folder := s.Config.DataFolder; !recovery.IsStateFolder(folder) {
		if err := os.MkdirAll(folder, 0o700); err != nil {
			return err
		}
		if text, err = datacmd.DataUnit(ctx, folder); err != nil {
			return err
		}
	}
	return s.replaceDropIn(installed.DataDropIn, text)
}

// onionFolder returns the folder for the key of the onion address, and whether the key is there.
func (s *restoration) onionFolder(ctx context.Context) (folder string, restored bool) {
	for _, present := range s.relay.OnionFolders {
		if recovery.HasOnion(present, s.Onion) {
			return present, true
		}
	}
	if !s.relay.System {
		return s.relay.ownOnionFolder(), false
	}
	site := torcmd.Find(ctx, s.Config, "")
	if recovery.HasOnion(site.Dir(), s.Onion) {
		return site.Dir(), true
	}
	return site.DefaultFolder(), false
}

// writeOnion puts the key of the onion address in its place, whether Tor is installed or not.
func (s *restoration) writeOnion(ctx context.Context) error {
	folder, restored := s.onionFolder(ctx)
	if len(s.Onion) == 0 || restored {
		return nil
	}
	put := func() error {
		kept, err := recovery.PutOnion(folder, s.Onion)
		s.kept(folder, kept)
		cli.WarnIfReadable(filepath.Join(folder, "hs_ed25519_secret_key"))
		return err
	}
	if !s.relay.System {
		return put()
	}
	return torcmd.Find(ctx, s.Config, folder).WhileStopped(ctx, put)
}

// connectTor makes Tor serve the restored onion address, or says how.
func (s *restoration) connectTor(ctx context.Context) error {
	name := s.Config.OnionName
	folder, _ := s.onionFolder(ctx)
	switch {
	case len(s.Onion) == 0 && name != "" && installed.How() == status.Container:
		s.note("the key of the onion address %s, which belongs in Tor's container: see docs/docker.md", name)
		return nil
	case len(s.Onion) == 0:
		if name != "" && !slices.ContainsFunc(s.relay.OnionFolders, func(f string) bool { return recovery.OnionName(f) == name }) {
			s.note("the onion address %s: put its key in %s before you run holdmail tor --write, or that command says how to take it out of another backup", name, folder)
		}
		return nil
	case installed.How() == status.Container:
		s.note("the onion address %s is not served yet. Its key is in %s: copy it into Tor's container, and keep HOLDMAIL_ONION_NAME (docs/docker.md)", name, folder)
		return nil
	case !s.relay.System:
		s.note("the onion address %s is not served yet. Its key is in %s: give that folder to Tor as the HiddenServiceDir, as holdmail tor explains", name, folder)
		return nil
	case !localtor.IsInstalled():
		s.note("the onion address %s is not served yet, because Tor is not installed. Its key is in place. Run: sudo apt install tor && sudo holdmail tor --write", name)
		return nil
	case s.Config.Onion.Listen == "":
		s.note("the onion address %s is not served, because HOLDMAIL_ONION_LISTEN is off. Its key is in place", name)
		return nil
	}
	fmt.Println("setting up Tor ...")
	if err := s.serveOnion(ctx, torcmd.Find(ctx, s.Config, folder)); err != nil {
		return fmt.Errorf("the key of %s is in place, but Tor does not serve it; run sudo holdmail tor --write: %w", name, err)
	}
	fmt.Println("the onion address is", name)
	return nil
}

func (s *restoration) serveOnion(ctx context.Context, site *torcmd.Site) error {
	dropIn, err := site.Connect(ctx)
	if err != nil {
		return err
	}
	site.WarnOfProxy()
	if dropIn == "" {
		return nil
	}
	return s.replaceDropIn(installed.TorDropIn, dropIn)
}

// resumeBackups sets up the nightly backups of the old machine, unless this machine already has its own.
func (s *restoration) resumeBackups(ctx context.Context) error {
	n, dropped, had := s.backup.Nightly(s.source.path, s.source.keys)
	present, err := recovery.ReadNightly()
	switch {
	case !had:
		return nil
	case !s.relay.System:
		s.note("the nightly backups, which only the system service makes")
		return nil
	case err == nil && present.Folder != "":
		return enableNightly(ctx, present)
	}
	for _, key := range dropped {
		s.note("the public key %s for backups, because its recovery key was not given: add it with holdmail setup --backups --recipient", key.Short())
	}
	if n.Folder == "" || n.Keys == nil {
		s.note("the nightly backups: run sudo holdmail setup --backups FOLDER")
		n.Folder = ""
		if n.Keys == nil {
			return nil
		}
		return n.Save()
	}
	if err := n.CheckDisk(); err != nil {
		s.note("the nightly backups fail for now: %v", err)
	} else {
		fmt.Printf("The nightly backups continue in %s, with the same key. The old machine's backups stay until you remove them.\n", n.Folder)
	}
	return enableNightly(ctx, n)
}
