package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/container"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookage"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/engineinfo"
)

// ErrInvalid means that the relay cannot start until someone corrects a setting.
var ErrInvalid = envfile.ErrInvalid

// Load returns the values of all settings, and warnings for the log. A flag overrides its
// environment variable, and both override the default. An empty variable counts as unset.
// Parameter environ has the form of os.Environ. A default that conflicts with a given setting
// is changed, with a warning. The error is ErrInvalid, and names every invalid value and every
// conflict between given settings.
func Load(flags Flags, environ []string) (c Config, warnings []string, err error) {
	return loadFrom(flags, unquotedEnviron(environ), nil)
}

// loadFrom is like Load. Parameter places names the line of each variable that comes from a file.
func loadFrom(flags Flags, env, places map[string]string) (c Config, warnings []string, err error) {
	given, invalid, warnings, errs := c.parse(flags, env, places)
	if len(c.Webhook.Setups) == 0 && !invalid["CONCH_RELAY_SETUP"] {
		if c.Webhook.Setups, err = credential(env); err != nil {
			errs = append(errs, err)
		}
	}
	c.setDefaults(env)
	warnings = append(warnings, c.fitDefaults(given, math.MaxInt)...)
	for _, conflict := range conflicts(c, given, invalid, math.MaxInt) {
		errs = append(errs, inPlaces(conflict, places))
	}
	if len(errs) > 0 {
		return Config{}, nil, fmt.Errorf("%w:\n%w", ErrInvalid, errors.Join(errs...))
	}
	return c, slices.Concat(warnings, unknown(env, places), c.warnings()), nil
}

var variableName = lazy.Regexp(`\b(?:ARCHON|CONCH|HOLDMAIL)_[A-Z0-9_]+`)

// inPlaces puts the line of the first setting that an error names before it, if that comes from a file.
func inPlaces(err error, places map[string]string) error {
	for _, name := range variableName().FindAllString(err.Error(), -1) {
		if place := places[name]; place != "" {
			return fmt.Errorf("%s: %w", place, err)
		}
	}
	return err
}

// ControlSocket returns Config.ControlSocket for an environment in which other settings may be wrong.
func ControlSocket(environ []string) string {
	return tolerant(Flags{}, unquotedEnviron(environ), nil).ControlSocket
}

// tolerant returns the values of the valid settings.
func tolerant(flags Flags, env, places map[string]string) (c Config) {
	c.parse(flags, env, places)
	c.setDefaults(env)
	return c
}

// parse sets the fields of c from the flags, the environment and the defaults in the table.
// It returns the variables of the settings that the owner has given, and of those with an
// invalid value, with an error for each.
func (c *Config) parse(flags Flags, env, places map[string]string) (given, invalid map[string]bool, warnings []string, errs []error) {
	given, invalid = map[string]bool{}, map[string]bool{}
	for i, s := range settings(c) {
		text, isFlag := flags.value(i)
		if isFlag {
			text = Unquoted(s.env, text)
		} else {
			text = cmp.Or(env[s.env], s.defaultValue)
		}
		given[s.env] = isFlag || env[s.env] != ""
		inFile := !isFlag && places[s.env] != ""
		if given[s.env] && !inFile && s.isPath() {
			var warning string
			text, warning = s.environmentPath(text, env["HOME"])
			if warning != "" {
				warnings = append(warnings, warning)
			}
		}
		if (isFlag || text != "") && !s.set(text) {
			invalid[s.env] = true
			err := s.refusal(text)
			if inFile {
				err = inPlaces(err, places)
			}
			errs = append(errs, err)
		} else if given[s.env] {
			warnings = append(warnings, s.warnings(text, inFile)...)
		}
	}
	return given, invalid, warnings, errs
}

// setDefaults sets the defaults that depend on the environment or on other settings.
func (c *Config) setDefaults(env map[string]string) {
	if c.DataFolder == "" {
		c.DataFolder = stateFolder(env)
	}
	if c.PublicURL == "" && len(c.HTTPS.Domains) > 0 {
		c.PublicURL = "https://" + c.HTTPS.Domains[0]
	}
	c.Gatekeeper = cmp.Or(c.Gatekeeper, c.NodeURL, "http://localhost:4224")
	if c.Onion.Listen == autoListen {
		c.Onion.Listen = onionSocket(env)
	}
	if c.ControlSocket == autoListen {
		c.ControlSocket = controlFile(env, c.DataFolder)
	}
	if c.Webhook.Caps.HookBytes == 0 {
		c.Webhook.Caps.HookBytes = max(c.Webhook.Caps.Bytes/4, 1)
	}
}

// warnings returns warnings about settings that are probably a mistake.
func (c *Config) warnings() []string {
	all := addressSpaceWarnings(*c, math.MaxInt)
	if c.Engine == "redis" {
		for _, text := range engineinfo.RedisWarnings(c.RedisURL) {
			all = append(all, named("ARCHON_REDIS_URL")+": "+text)
		}
	}
	if c.Onion.Listen != "" && !filepath.IsAbs(c.Onion.Listen) {
		all = append(all, named("HOLDMAIL_ONION_LISTEN")+" is a port, so every user of this machine can pretend to be Tor; the permissions of a Unix socket prevent that")
	}
	if bound, _ := netip.ParseAddr(c.BindAddress); container.IsIsolated() && (bound.IsLoopback() || c.BindAddress == "localhost") {
		all = append(all, named("ARCHON_BIND_ADDRESS")+" is the container's own loopback, which a published port does not reach: unset it, and publish the port on 127.0.0.1 instead")
	}
	if c.OpenPayload.On && c.OpenPayload.Live == "open" {
		all = append(all, named("HOLDMAIL_OPENPAYLOAD_LIVE")+" is open, so anyone who knows a DID can receive its messages; token prevents that")
	}
	if c.NodeURL != "" && c.Endpoint() == "" {
		all = append(all, named("HOLDMAIL_NODE_URL")+" is set, but neither "+named("HOLDMAIL_PUBLIC_URL")+" nor "+named("HOLDMAIL_ONION_NAME")+" is, so wallets cannot publish an address for mail")
	}
	return append(all, c.Webhook.ageWarnings()...)
}

// ageWarnings returns warnings if the relay keeps deliveries for longer than home computers accept them by default.
func (w Webhook) ageWarnings() (all []string) {
	if w.TTL <= hookage.Default {
		return nil
	}
	start := named("HOLDMAIL_HOOK_TTL") + " is over a week"
	if slices.ContainsFunc(w.Setups, func(s seal.Setup) bool { return !s.IsConch() }) {
		all = append(all, start+", so holdmail pull needs HOLDMAIL_PULL_MAX_AGE="+hookage.Text(w.TTL)+" on each home computer; without it, older deliveries stay here until they expire")
	}
	if slices.ContainsFunc(w.Setups, seal.Setup.IsConch) {
		all = append(all, start+", but Conch discards deliveries that are older")
	}
	return all
}

// unknown returns a warning for each variable of the environment that is probably a misspelt setting.
func unknown(env, places map[string]string) (warnings []string) {
	for name := range env {
		if warning := misspelt(name, false); warning != "" && places[name] == "" {
			warnings = append(warnings, warning)
		}
	}
	slices.Sort(warnings)
	return warnings
}

// parseEnviron returns the variables in environ, which has the form of os.Environ.
func parseEnviron(environ []string) map[string]string {
	env := make(map[string]string, len(environ))
	for _, line := range environ {
		if key, value, ok := strings.Cut(line, "="); ok {
			env[key] = value
		}
	}
	return env
}

// stateFolder returns the default data folder: the one that systemd made for the service, or
// the user's by the XDG Base Directory Specification. It returns "" if env names neither.
func stateFolder(env map[string]string) string {
	if first, _, _ := strings.Cut(env["STATE_DIRECTORY"], ":"); first != "" {
		return first
	}
	// The specification says that programs must ignore a relative path here.
	if state := env["XDG_STATE_HOME"]; filepath.IsAbs(state) {
		return filepath.Join(state, "holdmail")
	}
	if home := env["HOME"]; filepath.IsAbs(home) {
		return filepath.Join(home, ".local", "state", "holdmail")
	}
	return ""
}

// onionSocket returns the path of the default socket for Tor, in the runtime folder that
// systemd made for the service. It returns "" if env names no such folder.
func onionSocket(env map[string]string) string {
	if folder := runtimeFolder(env); folder != "" {
		return filepath.Join(folder, "onion.sock")
	}
	return ""
}

// controlFile returns the path of the default socket for the operator. The data folder is the second
// choice, because every relay has one of its own. It returns "" if env names neither folder.
func controlFile(env map[string]string, dataFolder string) string {
	if folder := cmp.Or(runtimeFolder(env), dataFolder); folder != "" {
		return filepath.Join(folder, "control.sock")
	}
	return ""
}

// runtimeFolder returns the folder for sockets that systemd made for the service, or "".
func runtimeFolder(env map[string]string) string {
	if first, _, _ := strings.Cut(env["RUNTIME_DIRECTORY"], ":"); filepath.IsAbs(first) {
		return first
	}
	return ""
}

// credentialName is the name of the systemd credential for the setup codes.
const credentialName = "relay-setup"

// credential returns the setup codes that systemd passes as a credential. It returns nil if
// there is no such credential.
func credential(env map[string]string) ([]seal.Setup, error) {
	folder := env["CREDENTIALS_DIRECTORY"]
	if folder == "" {
		return nil, nil
	}
	text, err := envfile.ReadSaved(filepath.Join(folder, credentialName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading the credential %s: %w", credentialName, err)
	}
	decoded, err := durable.DecodeText(text)
	if err != nil {
		return nil, fmt.Errorf("the credential %s: %w", credentialName, err)
	}
	setups, err := parseSetups(decoded)
	if err != nil {
		return nil, fmt.Errorf("the credential %s: want %s; %w", credentialName, setupCodes(new([]seal.Setup)).want, err)
	}
	return setups, nil
}
