//go:build linux

package installed

import (
	"context"
	"os"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
)

// Listening returns the settings that say where the relay of this machine listens. It takes them from the environment
// if any is set there, else from a running relay, else from a settings file. If HOLDMAIL_ENV_FILE names a file, only
// the relay with that file is considered.
func Listening() (config.Config, error) {
	file := os.Getenv(relayfile.SettingsVariable)
	byHand, _, err := config.Load(config.Flags{}, os.Environ())
	if err != nil || file == "" && len(CallerVariables().address()) > 0 {
		return byHand, err
	}
	candidates := Find(file, Stores{})
	asked := candidates
	if file != "" {
		asked = Candidates{candidates.Installation()}
	}
	for _, socket := range asked.Sockets() {
		running, itsFile, err := askSettings(socket)
		if err == nil && len(running) > 0 && (file == "" || itsFile == "" || itsFile == candidates.Installation().File) {
			c := running.address().partialConfig()
			c.File = itsFile
			return c, nil
		}
	}
	for _, r := range candidates.installations() {
		loaded, _ := r.read(nil) // another value may be wrong
		if paths.Exists(r.File) && loaded.Config.Settings != nil {
			return loaded.Config, nil
		}
	}
	return byHand, nil
}

// OutboundSettings returns the onion name of the relay of this machine, its Tor proxy, its Gatekeeper and the private
// addresses to which it delivers, as far as this user can read them. The environment overrides them. found is false if
// nothing shows that this machine has a relay: any user may then be listening at the default port.
func OutboundSettings() (c config.Config, found bool) {
	file, caller := os.Getenv(relayfile.SettingsVariable), CallerVariables()
	if file == "" && len(caller.address()) > 0 {
		return caller.outbound().partialConfig(), true
	}
	relay, found := Find(file, Stores{}).firstSettings()
	return relay.outbound().With(caller.outbound()).partialConfig(), found
}

// firstSettings returns the settings of the first candidate that is running, else of the first that is installed.
func (c Candidates) firstSettings() (Variables, bool) {
	for _, socket := range c.Sockets() {
		if running, _, err := askSettings(socket); err == nil {
			return running, true
		}
	}
	for _, r := range c.installations() {
		if r.isPresent() {
			file, _ := r.readFile() // only root may read the machine's file
			v := Variables{}
			for _, e := range file.Entries {
				v[e.Name] = e.Value
			}
			return v, true
		}
	}
	return nil, false
}

// askSettings returns the settings of the relay at a socket, and the file that it has read.
func askSettings(socket string) (v Variables, file string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	running, err := control.InForce(ctx, socket)
	v = Variables{}
	for _, s := range running.Values {
		v[s.Name] = s.Value
	}
	return v, running.File, err
}
