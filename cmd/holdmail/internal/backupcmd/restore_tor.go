package backupcmd

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/installed"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/localtor"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/recovery"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/torcmd"
)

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
	case len(s.Onion) == 0:
		if name != "" && !slices.ContainsFunc(s.relay.OnionFolders, func(f string) bool { return recovery.OnionName(f) == name }) {
			s.note("the onion address %s: put its key in %s before you run holdmail tor --write, or that command says how to take it out of another backup", name, folder)
		}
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
