package installed

import (
	"context"
	"os"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/control"
)

// isOutward reports whether a setting says how the relay reaches others, or has its onion name.
func isOutward(name string) bool {
	return slices.Contains([]string{
		"HOLDMAIL_ONION_NAME", "ARCHON_DIDCOMM_TOR_PROXY", "HOLDMAIL_DELIVER_PRIVATE", "ARCHON_GATEKEEPER_URL", "HOLDMAIL_NODE_URL",
	}, name)
}

// Outward returns the onion name of the relay of this machine, its Tor proxy, its Gatekeeper and the private addresses
// to which it delivers, as far as this user can read them. The environment overrides them. found is false if nothing
// shows that this machine has a relay: any user may then be listening at the default port.
func Outward() (c config.Config, found bool) {
	var environ []string
	if found = slices.ContainsFunc(os.Environ(), func(v string) bool {
		name, value, _ := strings.Cut(v, "=")
		return isAddress(name) && value != ""
	}); !found || os.Getenv(config.FileVariable) != "" {
		environ, found = settingsOfRelay(os.Getenv(config.FileVariable))
	}
	values := map[string]string{}
	for _, v := range append(environ, os.Environ()...) {
		if name, value, _ := strings.Cut(v, "="); isOutward(name) && value != "" {
			values[name] = value
		}
	}
	environ = nil
	for name, value := range values {
		environ = append(environ, name+"="+value)
	}
	loaded, _ := config.Sources{Environ: environ}.Load() // conflicts with the settings that are left out
	return loaded.Config, found
}

// settingsOfRelay returns the settings of a relay that is running, else those of a settings file.
func settingsOfRelay(file string) (environ []string, found bool) {
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	for _, socket := range Sockets(file) {
		if running, err := control.InForce(ctx, socket); err == nil {
			for _, s := range running.Values {
				environ = append(environ, s.Name+"="+s.Value)
			}
			return environ, true
		}
	}
	for _, r := range All(file) {
		if exists(r.File) || r.HasService() {
			settings, _ := config.ReadFile(r.File) // only root may read that of the machine
			for _, e := range settings.Entries {
				environ = append(environ, e.Name+"="+e.Value)
			}
			return environ, true
		}
	}
	return nil, false
}
