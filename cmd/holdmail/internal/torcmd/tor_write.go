package torcmd

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/appliance/torhost"
	"github.com/holdmail/holdmail/appliance/torrc"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
)

// write sets up Tor and the relay, and prints what it changes. It leaves files alone
// that are already right.
func (s Setup) write(ctx context.Context, c config.Config, service torrc.Service) error {
	if _, err := exec.LookPath("tor"); err != nil {
		return errors.New("there is no Tor on this machine: install it (sudo apt install tor)")
	}
	relay := s.relay(ctx)
	if err := relay.MayChange(); err != nil {
		return err
	}
	dropIn, err := s.Connect(ctx, service)
	if err != nil {
		return cli.AsRoot(err)
	}
	name, err := s.awaitName(ctx)
	if err != nil {
		return err
	}
	cli.WarnIfInMemory(s.ServiceDir, "the key of the onion address")
	if old := c.OnionName; old != "" && old != name {
		fmt.Printf("THE ADDRESS CHANGES: the key of %s is not in %s. holdmail restore can recover the key from a whole backup.\n", old, s.ServiceDir)
	}
	if err := s.changeRelay(ctx, relay, name, service.Target, dropIn); err != nil {
		return cli.AsRoot(err)
	}
	return s.printAddress(name, c)
}

// Connect makes Tor serve the service. It returns the drop-in that the relay's service needs for that, or "".
func (s Setup) Connect(ctx context.Context, service torrc.Service) (dropIn string, err error) {
	if err := s.adoptKey(); err != nil {
		return "", err
	}
	changed, err := s.writeTorrc(ctx, service)
	if err != nil {
		return "", err
	}
	dropIn, err = s.socketDropIn(service.Target)
	if err != nil {
		return "", err
	}
	if dropIn != "" {
		if err := s.allowInAppArmor(ctx, service.Target); err != nil {
			return "", err
		}
	}
	return dropIn, s.ReloadTor(ctx, changed)
}

// writeTorrc adds the service to the torrc, if Tor accepts the result.
func (s Setup) writeTorrc(ctx context.Context, service torrc.Service) (changed bool, err error) {
	f := durable.TextFile{
		Path:   s.Torrc,
		Backup: s.Torrc + time.Now().UTC().Format(".20060102T150405Z.bak"),
		Check:  func(candidate string) error { return s.verify(ctx, candidate) },
	}
	text, err := f.Read()
	if err != nil {
		return false, err
	}
	merged, err := torrc.Merge(text, service)
	if err != nil {
		return false, fmt.Errorf("%s: %w", s.Torrc, err)
	}
	return cli.Replace(f, text, merged)
}

// verify returns an error if Tor rejects a torrc.
func (s Setup) verify(ctx context.Context, candidate string) error {
	args := []string{"--verify-config", "-f", candidate}
	if s.Torrc == SystemTorrc && paths.Exists(systemDefault) {
		args = append(args, "--defaults-torrc", systemDefault)
	}
	if out, err := exec.CommandContext(ctx, "tor", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s is unchanged, because Tor rejects the new version: %w\n%s", s.Torrc, err, out)
	}
	return nil
}

// awaitName waits until Tor has created the service, and returns its onion name.
func (s Setup) awaitName(ctx context.Context) (name string, err error) {
	fmt.Println("waiting for Tor to create the address ...")
	timeout := s.poll(ctx, func(context.Context) bool {
		name, err = s.name()
		return !errors.Is(err, torhost.ErrNoName)
	})
	if timeout != nil {
		return "", s.explainTimeout(ctx, errors.Join(err, torhost.CheckSocks(s.Socks)))
	}
	return name, err
}
