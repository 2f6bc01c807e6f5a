package config

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
)

// ErrInvalid means that the relay cannot start until someone corrects a setting.
var ErrInvalid = errors.New("wrong settings")

// Load returns the values of all settings, and warnings for the log. A flag overrides its
// environment variable, and both override the default. An empty variable counts as unset.
// Parameter environ has the form of os.Environ. A default that conflicts with a given setting
// is changed, with a warning. The error is ErrInvalid, and names every invalid value and every
// conflict between given settings.
func Load(flags Flags, environ []string) (c Config, warnings []string, err error) {
	env := parseEnviron(environ)
	given, invalid, errs := c.parse(flags, env)
	if len(c.Webhook.Setups) == 0 && !invalid["CONCH_RELAY_SETUP"] {
		if c.Webhook.Setups, err = credential(env); err != nil {
			errs = append(errs, err)
		}
	}
	c.setDefaults(env)
	warnings = c.fitDefaults(given, math.MaxInt)
	errs = append(errs, conflicts(c, given, invalid, math.MaxInt)...)
	if len(errs) > 0 {
		return Config{}, nil, fmt.Errorf("%w:\n%w", ErrInvalid, errors.Join(errs...))
	}
	return c, append(warnings, c.warnings(env)...), nil
}

// ControlSocket returns Config.ControlSocket for an environment in which other settings may be wrong.
func ControlSocket(environ []string) string {
	var c Config
	env := parseEnviron(environ)
	c.parse(Flags{}, env)
	c.setDefaults(env)
	return c.ControlSocket
}

// parse sets the fields of c from the flags, the environment and the defaults in the table.
// It returns the variables of the settings that the owner has given, and of those with an
// invalid value, with an error for each.
func (c *Config) parse(flags Flags, env map[string]string) (given, invalid map[string]bool, errs []error) {
	given, invalid = map[string]bool{}, map[string]bool{}
	for i, s := range settings(c) {
		text, isFlag := flags.value(i)
		if !isFlag {
			text = cmp.Or(env[s.env], s.defaultValue)
		}
		given[s.env] = isFlag || env[s.env] != ""
		if (isFlag || text != "") && !s.set(text) {
			invalid[s.env] = true
			err := fmt.Errorf("%s is %q: want %s", s, withoutPassword(text), s.want)
			if s.env == "CONCH_RELAY_SETUP" {
				_, cause := parseSetups(text)
				err = fmt.Errorf("%w; %w", err, cause)
			}
			errs = append(errs, err)
		}
	}
	return given, invalid, errs
}

// withoutPassword removes the user and the password of a URL, also of a malformed one, for the log.
func withoutPassword(text string) string {
	scheme, rest, isURL := strings.Cut(text, "://")
	at := strings.LastIndexByte(rest, '@')
	if !isURL || at < 0 {
		return text
	}
	return scheme + "://..." + rest[at:]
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
func (c *Config) warnings(env map[string]string) []string {
	all := append(unknown(env), addressSpaceWarnings(*c, math.MaxInt)...)
	if c.Onion.Listen != "" && !filepath.IsAbs(c.Onion.Listen) {
		all = append(all, named("HOLDMAIL_ONION_LISTEN")+" is a port, so every user of this machine can pretend to be Tor; the permissions of a Unix socket prevent that")
	}
	if c.OpenPayload.On && c.OpenPayload.Live == "open" {
		all = append(all, named("HOLDMAIL_OPENPAYLOAD_LIVE")+" is open, so anyone who knows a DID can receive its messages; token prevents that")
	}
	if c.NodeURL != "" && c.Endpoint() == "" {
		all = append(all, named("HOLDMAIL_NODE_URL")+" is set, but neither "+named("HOLDMAIL_PUBLIC_URL")+" nor "+named("HOLDMAIL_ONION_NAME")+" is, so wallets cannot publish an address for mail")
	}
	return all
}

// unknown returns a warning for each variable that begins with HOLDMAIL_ and is not a setting,
// because it may be a typing error. Variables that begin with ARCHON_ may belong to other
// programs, and those that begin with HOLDMAIL_PULL_ belong to holdmail pull.
func unknown(env map[string]string) (warnings []string) {
	known := map[string]bool{}
	for _, s := range settings(new(Config)) {
		known[s.env] = true
	}
	for name := range env {
		if strings.HasPrefix(name, "HOLDMAIL_") && !strings.HasPrefix(name, "HOLDMAIL_PULL_") && !known[name] {
			warnings = append(warnings, name+" is not a setting of this version")
		}
	}
	slices.Sort(warnings)
	return warnings
}
