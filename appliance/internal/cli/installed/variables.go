package installed

import (
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/storage/durable"
)

// Variables are the variables of an environment or a settings file, by name.
type Variables map[string]string

// ParseVariables reads assignments of the form NAME=value. A later one overrides an earlier one.
func ParseVariables(assignments []string) Variables {
	v := Variables{}
	for _, assignment := range assignments {
		if name, value, ok := strings.Cut(assignment, "="); ok {
			v[name] = value
		}
	}
	return v
}

// FileVariables returns the variables that the text of a settings file sets.
func FileVariables(text string) Variables { return ParseVariables(envfile.Variables(text)) }

// ReadVariables returns the variables of a settings file, which may be missing. It fails if the file is not text.
func ReadVariables(path string) (Variables, error) {
	text, err := durable.TextFile{Path: path}.Read()
	if err != nil {
		return Variables{}, err
	}
	_, err = envfile.Parse(path, []byte(text))
	return FileVariables(text), err
}

// CallerVariables returns the environment of this command.
func CallerVariables() Variables { return ParseVariables(os.Environ()) }

// IsSetting reports whether a variable is a setting of the relay.
func IsSetting(name string) bool { return slices.Contains(config.Names(), name) }

// Has reports whether a variable is set, even with an empty value.
func (v Variables) Has(name string) bool {
	_, ok := v[name]
	return ok
}

// Only returns a copy with the variables that have one of the names and a value.
func (v Variables) Only(names ...string) Variables {
	kept := Variables{}
	for _, name := range names {
		if v[name] != "" {
			kept[name] = v[name]
		}
	}
	return kept
}

// Without returns a copy without the variables that have one of the names.
func (v Variables) Without(names ...string) Variables {
	kept := Variables{}
	maps.Copy(kept, v)
	for _, name := range names {
		delete(kept, name)
	}
	return kept
}

// With returns a copy in which other variables are added, or override those with the same name.
func (v Variables) With(other Variables) Variables {
	all := v.Without()
	maps.Copy(all, other)
	return all
}

// Names returns the names, sorted.
func (v Variables) Names() []string { return slices.Sorted(maps.Keys(v)) }

// Environ returns the assignments that package config reads.
func (v Variables) Environ() []string {
	var environ []string
	for _, name := range v.Names() {
		environ = append(environ, name+"="+v[name])
	}
	return environ
}

// address returns the settings that determine Config.LocalURL, or how to reach that URL.
func (v Variables) address() Variables {
	return v.Only("ARCHON_DIDCOMM_PORT", "ARCHON_BIND_ADDRESS", "HOLDMAIL_PUBLIC_URL", "HOLDMAIL_BASE_PATH",
		"HOLDMAIL_ACME_DOMAIN", "HOLDMAIL_TLS_CERT", "HOLDMAIL_PROXY_PROTOCOL")
}

// outbound returns the settings that say how the relay reaches others, and its onion name.
func (v Variables) outbound() Variables {
	return v.Only("HOLDMAIL_ONION_NAME", "HOLDMAIL_HIDE_IP", "ARCHON_DIDCOMM_TOR_PROXY", "HOLDMAIL_DELIVER_PRIVATE", "ARCHON_GATEKEEPER_URL", "HOLDMAIL_NODE_URL")
}

// partialConfig loads a selection of settings. It ignores errors, which are conflicts with the settings that are left out.
// The result may lack Config.Settings, which takes longer to make than the rest.
func (v Variables) partialConfig() config.Config {
	if c, _, err := config.Load(config.Flags{}, v.Environ()); err == nil {
		return c
	}
	loaded, _ := config.Sources{Environ: v.Environ()}.Load()
	return loaded.Config
}

// secrecies has, by variable, what the row of each setting says of its secret part: "secret", "password", "codes" or "".
// Package config puts that into a tag of the setting's flag.
var secrecies = sync.OnceValue(func() map[string]string {
	all, flags := map[string]string{}, reflect.TypeOf(config.NewFlags().Plugins[0]).Elem()
	for i, name := range config.Names() {
		all[name] = flags.Field(i).Tag.Get("secrecy")
	}
	return all
})

// IsMasked reports whether the relay may leave out a part of a setting when it reports the value.
func IsMasked(name string) bool { return secrecies()[name] != "" }

// IsSecret reports whether the value of a setting is a secret, or a URL with a login or with parameters that may hold one.
func IsSecret(name, value string) bool {
	secrecy := secrecies()[name]
	return secrecy == "secret" && value != "" || secrecy == "password" && strings.ContainsAny(value, "@?")
}
