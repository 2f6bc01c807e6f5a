package torcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/flagtype"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/operator/localtor"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/operator/torhost"
	"github.com/holdmail/holdmail/appliance/status"
)

// SystemTorrc is the configuration file of the Tor that the machine runs as a service.
const SystemTorrc = localtor.SystemTorrc

// Setup makes the relay reachable through Tor.
type Setup struct {
	Write      bool   `help:"Set up Tor and the relay, and test the address. Needs root."`
	Test       bool   `help:"Test the address with a selftest through Tor."`
	QR         bool   `name:"qr" help:"Print the address as a QR code, even if the output is not a terminal."`
	Torrc      string `default:"${torrc}" placeholder:"FILE" help:"Configuration file of Tor; the default is ${default}."`
	ServiceDir string `placeholder:"FOLDER" help:"Folder for the key of the address; the default is the one in use, or /var/lib/tor/holdmail."`
	relaycli.ServiceSettings
	Socks string           `placeholder:"HOST:PORT" help:"Address of Tor's SOCKS proxy, which --write saves in the settings. By default it comes from the settings or from Tor, or is 127.0.0.1:9050."`
	Wait  flagtype.Seconds `default:"180" placeholder:"SECONDS" help:"How long to wait for Tor to create the address, and again to publish it; the default is ${default}."`
}

// Validate rejects a --wait outside 1 to 3600 seconds, and a --socks that the relay would reject.
func (s Setup) Validate() error {
	if s.Wait < 1 || s.Wait > 3600 {
		return errors.New("--wait: want seconds from 1 to 3600")
	}
	if err := config.CheckEntered(proxySetting, s.Socks); s.Socks != "" && err != nil {
		return fmt.Errorf("--socks: %w", err)
	}
	return nil
}

// Run prints the lines for the torrc and the address. The flags decide what else it
// does.
func (s Setup) Run(ctx context.Context) error {
	if s.Write && s.Candidates().How() == status.Container && !localtor.IsInstalled() {
		return errors.New("there is no Tor on this machine: use " + status.Container.SetUp("tor --write"))
	}
	// A Tor with another torrc can serve a user's relay.
	if err := s.Candidates().CheckTakenOver(); err != nil && s.Write && s.Torrc == SystemTorrc {
		return err
	}
	c, err := s.config()
	if err != nil {
		return err
	}
	site := s.site(ctx, c)
	fmt.Printf("%s needs these lines:\n\n%s\n", site.tor.Torrc, site.wanted().Lines())
	if (s.Write || s.Test) && torhost.Offline() {
		fmt.Println("this machine has no network: connect it now, because Tor needs one to publish the address")
	}
	if s.Write {
		err = s.write(ctx, site)
	} else {
		err = s.show(site)
	}
	if err != nil || !s.Write && !s.Test {
		return err
	}
	return s.selftest(ctx, site)
}

// site finds the Tor and the folder that the flags mean.
func (s Setup) site(ctx context.Context, c config.Config) *Site {
	tors := []localtor.Tor{{Torrc: s.Torrc}}
	if s.Torrc == SystemTorrc {
		tors = append(tors, localtor.All()[1:]...)
	}
	return findAmong(ctx, tors, c, s.ServiceDir)
}

// socks returns the SOCKS port that the command tests, and that --write stores.
func (s Setup) socks(site *Site) string {
	if _, _, err := net.SplitHostPort(s.Socks); s.Socks != "" && err != nil {
		return net.JoinHostPort(s.Socks, "9050") // the setting has the same default
	}
	return cmp.Or(s.Socks, site.socks())
}

// config returns the settings of the relay service. Its settings file overrides
// the environment of this command.
func (s Setup) config() (config.Config, error) {
	loaded, err := s.Installation().Load()
	if err == nil && loaded.Config.Onion.Listen == "" {
		err = fmt.Errorf("the relay does not listen for Tor: set HOLDMAIL_ONION_LISTEN in %s to the path of a socket, or to a port such as 127.0.0.1:4237", s.Installation().File)
		if s.Candidates().CheckTakenOver() != nil {
			err = fmt.Errorf("%w; or %s, and then sudo holdmail tor --write", err, installed.TakeoverStep)
		}
	}
	return loaded.Config, cli.AsRoot(err)
}

// show prints the address that was given out, or else the one that Tor has created.
func (s Setup) show(site *Site) error {
	name, err := site.name()
	switch {
	case site.relay.OnionName != "" && (err == nil || errors.Is(err, torhost.ErrNoName)):
		name = site.relay.OnionName
	case errors.Is(err, torhost.ErrNoName):
		return fmt.Errorf("%w; to set everything up, run: %s", err, site.writeCommand())
	case err != nil:
		return err
	}
	if err := s.printAddress(name, site.relay); err != nil {
		return err
	}
	if site.isKnown() {
		warn(site.singleHop())
	}
	if s.Test {
		return nil // the test goes on in spite of a lost key
	}
	return asError(site.lostKey())
}

// printAddress prints the address as text and, on a terminal, as a QR code. The guided set-up ends with its own code.
func (s Setup) printAddress(name string, c config.Config) error {
	endpoint := "http://" + name + c.BasePath
	fmt.Printf("name      %s\nendpoint  %s\n\n", name, endpoint)
	if !s.QR && !cli.IsTerminal(os.Stdout) || cli.IsGuided() {
		return nil
	}
	code, err := cli.DrawQR(endpoint)
	if err != nil {
		return err
	}
	_, err = fmt.Println(code)
	return err
}
