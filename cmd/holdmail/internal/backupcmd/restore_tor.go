package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/appliance/torhost"
	"github.com/holdmail/holdmail/appliance/torrc"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/installed"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/recovery"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/torcmd"
)

// onionFolder returns the folder for the key of the onion address, and whether the key is there.
func (s *restoration) onionFolder() (folder string, restored bool) {
	folder = installed.OnionFolder()
	if !s.relay.System {
		folder = s.relay.ownOnionFolder()
	}
	for _, present := range s.relay.OnionFolders {
		if recovery.HasOnion(present, s.Onion) {
			return present, true
		}
	}
	return folder, false
}

// writeOnion puts the key of the onion address in its place, whether Tor is installed or not.
func (s *restoration) writeOnion(ctx context.Context) error {
	folder, restored := s.onionFolder()
	if len(s.Onion) == 0 || restored {
		return nil
	}
	// A running Tor would keep using the old key.
	if s.relay.System && paths.Exists(folder) && torcmd.Unit().IsActive(ctx) {
		if err := torcmd.Unit().Stop(ctx); err != nil {
			return err
		}
	}
	kept, err := recovery.PutOnion(folder, s.Onion)
	s.kept(folder, kept)
	cli.WarnIfReadable(filepath.Join(folder, "hs_ed25519_secret_key"))
	return err
}

// connectTor makes Tor serve the restored onion address, or says how.
func (s *restoration) connectTor(ctx context.Context) error {
	name := s.Config.OnionName
	folder, _ := s.onionFolder()
	_, noTor := exec.LookPath("tor")
	switch {
	case len(s.Onion) == 0:
		if name != "" && !slices.ContainsFunc(s.relay.OnionFolders, func(f string) bool { return recovery.OnionName(f) == name }) {
			s.note("the onion address %s: put its key in %s before you run holdmail tor --write, or you get a new address", name, installed.OnionFolder())
		}
		return nil
	case !s.relay.System:
		s.note("the onion address %s is not served yet. Its key is in %s: give that folder to Tor as the HiddenServiceDir, as holdmail tor explains", name, folder)
		return nil
	case noTor != nil:
		s.note("the onion address %s is not served yet, because Tor is not installed. Its key is in place. Run: sudo apt install tor && sudo holdmail tor --write", name)
		return nil
	case s.Config.Onion.Listen == "":
		s.note("the onion address %s is not served, because HOLDMAIL_ONION_LISTEN is off. Its key is in place", name)
		return nil
	}
	fmt.Println("setting up Tor ...")
	setup := torcmd.Setup{Torrc: installed.Path(torcmd.SystemTorrc), ServiceDir: folder}
	service := torrc.Service{Dir: folder, Target: s.Config.Onion.Listen, Circuits: s.Config.Onion.Circuits, IPv6Only: torhost.IPv6Only()}
	if err := s.serveOnion(ctx, setup, service); err != nil {
		return fmt.Errorf("the key of %s is in place, but Tor does not serve it; run sudo holdmail tor --write: %w", name, err)
	}
	fmt.Println("the onion address is", name)
	return nil
}

func (s *restoration) serveOnion(ctx context.Context, setup torcmd.Setup, service torrc.Service) error {
	dropIn, err := setup.Connect(ctx, service)
	switch {
	case errors.Is(err, torrc.ErrTaken): // the owner's own lines serve it
		return setup.ReloadTor(ctx, true)
	case err != nil, dropIn == "":
		return err
	}
	return s.replaceDropIn(installed.TorDropIn, dropIn)
}
