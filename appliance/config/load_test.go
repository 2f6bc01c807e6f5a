//go:build linux

package config

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/storage"
)

// Only the relay has these settings.

// load calls Load as the serve command does, with a home folder in the environment.
func load(t testing.TB, args, environ []string) (Config, []string, error) {
	t.Helper()
	command := struct{ Flags }{NewFlags()}
	parser, err := kong.New(&command)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := parser.Parse(args); err != nil {
		t.Fatal(err)
	}
	return Load(command.Flags, append([]string{"HOME=/home/ann"}, environ...))
}

func TestDefaults(t *testing.T) {
	got, warnings, err := load(t, nil, nil)
	want := Config{
		Port: 4236, BindAddress: "0.0.0.0", BasePath: "/didcomm",
		HTTPS:      HTTPS{Directory: "https://acme-v02.api.letsencrypt.org/directory"},
		Resolvers:  []string{"key", "jwk", "peer", "gatekeeper"},
		Gatekeeper: "http://localhost:4224",
		WebPorts:   []uint16{443},

		MaxDeliveries: 16, RouteTimeout: 30 * time.Minute,
		NotifyInterval: time.Minute, MaxNotifyURLs: 1000,
		Engine: "bolt", RedisURL: "redis://localhost:6379", Eviction: "refuse", DataFolder: "/home/ann/.local/state/holdmail", DiskFloor: 32 << 20,
		UploadLimit: 5 << 20, MaxRecipients: 1000, MessageTTL: 7 * 24 * time.Hour,
		Caps: storage.Caps{
			RecipientBytes: 16 << 20, TotalBytes: 256 << 20,
			RecipientMessages: 10_000, TotalMessages: 500_000, Challenges: 10_000,
		},
		Webhook: Webhook{
			MaxBody: 1 << 20, TTL: 7 * 24 * time.Hour, MaxLive: 64, RatePerHook: 240, Rate: 1200,
			Caps: storage.HookCaps{Deliveries: 2000, Bytes: 32 << 20, HookDeliveries: 500, HookBytes: 8 << 20},
		},
		OpenPayload: OpenPayload{
			Live: "off", LiveCopy: true, MaxBytes: 256 << 20, MaxDIDs: 1000, TTL: 48 * time.Hour, Window: time.Hour, Calls: 1200, SendBytes: 128 << 20,
		},
		RateLimit: true, RateWindow: time.Minute, ReadPerSource: 300, ReadGlobal: 3000,
		DepositPerSource: 16 << 20, DepositGlobal: 64 << 20, MaxSources: 20_000, IPv6Bits: 64,
		MemoryBudget: 32 << 20, MaxConnections: 512, MaxWaiters: 256,
		ForwardingHeader: "x-forwarded-for", UnixMode: 0o660, UnixSource: "none",
		Onion:         Onion{Mode: 0o660, Circuits: true, CircuitsPerWindow: 300, ReadGlobal: 1000, DepositGlobal: 32 << 20},
		ControlSocket: "/home/ann/.local/state/holdmail/control.sock",
		Page:          "127.0.0.1:4238",
		LogFormat:     "auto",
	}
	if err != nil || len(warnings) != 0 || !reflect.DeepEqual(got, want) {
		t.Errorf("Load = %+v, %q, %v\nwant   %+v", got, warnings, err, want)
	}
}

func TestFlagOverridesVariable(t *testing.T) {
	for _, tt := range []struct {
		name          string
		args, environ []string
		want          uint16
	}{
		{"variable", nil, []string{"ARCHON_DIDCOMM_PORT=5000"}, 5000},
		{"flag", []string{"--port=6000"}, []string{"ARCHON_DIDCOMM_PORT=5000"}, 6000},
		{"flag and an invalid variable", []string{"--port=6000"}, []string{"ARCHON_DIDCOMM_PORT=x"}, 6000},
		{"empty variable counts as unset", nil, []string{"ARCHON_DIDCOMM_PORT="}, 4236},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c, _, err := load(t, tt.args, tt.environ)
			if err != nil || c.Port != tt.want {
				t.Errorf("port = %d, %v; want %d", c.Port, err, tt.want)
			}
		})
	}
}

func TestTheNodeIsAlsoTheGatekeeper(t *testing.T) {
	const node, gatekeeper = "HOLDMAIL_NODE_URL=https://node.example/", "ARCHON_GATEKEEPER_URL=http://10.0.0.2:4224"
	for _, tt := range []struct {
		name, want string
		environ    []string
	}{
		{"neither is set", "http://localhost:4224", nil},
		{"only the node is set", "https://node.example", []string{node}},
		{"both are set", "http://10.0.0.2:4224", []string{node, gatekeeper}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if c, _, err := load(t, nil, tt.environ); err != nil || c.Gatekeeper != tt.want {
				t.Errorf("Gatekeeper = %q, %v; want %q", c.Gatekeeper, err, tt.want)
			}
		})
	}
}

func TestWalletsOfANodeNeedAnAddressForMail(t *testing.T) {
	for _, tt := range []struct {
		environ  []string
		warnings int
	}{
		{[]string{"HOLDMAIL_NODE_URL=https://node.example"}, 1},
		{[]string{"HOLDMAIL_NODE_URL=https://node.example", "HOLDMAIL_PUBLIC_URL=https://mail.example"}, 0},
		{[]string{"HOLDMAIL_NODE_URL=https://node.example", "HOLDMAIL_ONION_NAME=" + torProject}, 0},
	} {
		if _, warnings, err := load(t, nil, tt.environ); err != nil || len(warnings) != tt.warnings {
			t.Errorf("%q: warnings %q, %v; want %d", tt.environ, warnings, err, tt.warnings)
		}
	}
}

// otherValue returns a valid value of a setting that is not its default, and the settings that it needs.
func otherValue(t *testing.T, name string) (value string, others []string) {
	t.Helper()
	values := map[string]string{
		"ARCHON_BIND_ADDRESS": "::1", "HOLDMAIL_BASE_PATH": "/mail", "HOLDMAIL_PUBLIC_URL": "https://relay.example",
		"ARCHON_GATEKEEPER_URL": "https://keeper.example/x", "HOLDMAIL_NODE_URL": "https://node.example", "ARCHON_DIDCOMM_DB": "memory", "ARCHON_REDIS_URL": "rediss://:password@redis.example", "HOLDMAIL_REDIS_EVICTION": "accept",
		"HOLDMAIL_DATA":       "/srv/mail",
		"HOLDMAIL_DISK_FLOOR": "0", "HOLDMAIL_LOG_LEVEL": "debug", "HOLDMAIL_LOG_FORMAT": "json",
		"HOLDMAIL_MAX_MESSAGES": "600000", "ARCHON_DIDCOMM_MAX_TOTAL_BYTES": "300000000", "ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES": "30000000",
		"HOLDMAIL_TLS_CERT": "/etc/chain.pem", "HOLDMAIL_TLS_KEY": "/etc/key.pem", "HOLDMAIL_ACME_DOMAIN": "mail.example, b.example",
		"HOLDMAIL_ACME_ACCEPT_TERMS": "yes", "HOLDMAIL_ACME_EMAIL": "ann@example", "HOLDMAIL_ACME_DIRECTORY": "https://ca.example/dir",
		"HOLDMAIL_ACME_CA": "/etc/ca.pem", "HOLDMAIL_MEMORY_BUDGET": "64mb",
		"ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_GLOBAL_BYTES": "70000000", "HOLDMAIL_RATE_LIMIT": "off", "HOLDMAIL_IPV6_PREFIX": "56", "HOLDMAIL_TRUSTED_PROXIES": "10.0.0.1, fd00::/8",
		"HOLDMAIL_FORWARDING_HEADER": "forwarded", "HOLDMAIL_PROXY_PROTOCOL": "on", "HOLDMAIL_LISTEN_UNIX": "/run/mail.sock",
		"HOLDMAIL_LISTEN_UNIX_MODE": "0600", "HOLDMAIL_LISTEN_UNIX_SOURCE": "headers",
		"HOLDMAIL_ONION_NAME": torProject, "HOLDMAIL_ONION_LISTEN": "/run/onion.sock", "HOLDMAIL_ONION_MODE": "0600",
		"HOLDMAIL_ONION_GROUP": "debian-tor", "HOLDMAIL_ONION_CIRCUITS": "off", "HOLDMAIL_HIDE_IP": "off", "HOLDMAIL_FORM": "off",
		"HOLDMAIL_RESOLVERS": "web, key", "HOLDMAIL_WEB_PORTS": "443, 8443", "HOLDMAIL_WEB_PRIVATE": "on",
		"ARCHON_DIDCOMM_TOR_PROXY": "localhost:9050", "HOLDMAIL_DELIVER_PRIVATE": "on",
		"HOLDMAIL_CONTROL": "/run/mail/control.sock", "HOLDMAIL_CONTROL_GROUP": "adm", "HOLDMAIL_PAGE": "/run/mail/page.sock", "HOLDMAIL_METRICS": "[::1]:4239",
		"HOLDMAIL_OPENPAYLOAD": "on", "HOLDMAIL_OPENPAYLOAD_LIVE": "token", "HOLDMAIL_OPENPAYLOAD_LIVE_COPY": "off",
		"HOLDMAIL_OPENPAYLOAD_MAX_BYTES": "64mb", "HOLDMAIL_OPENPAYLOAD_SEND_BYTES": "64mb", "HOLDMAIL_OPENPAYLOAD_DNS": "127.0.0.1",
		"HOLDMAIL_ALERT_URL": "https://ann:pass@push.example/topic?a=b", "HOLDMAIL_HEARTBEAT_URL": "https://beat.example/id/",
		"HOLDMAIL_MAILBOXES": "did:cid:ann, did:cid:bob",
		"CONCH_RELAY_SETUP":  pairingKey(t).Setup().Code(),
	}
	needs := map[string][]string{
		"HOLDMAIL_PROXY_PROTOCOL": {"HOLDMAIL_TRUSTED_PROXIES=10.0.0.1"},
		"HOLDMAIL_OWNER_TTL":      {"HOLDMAIL_MAILBOXES=/var/lib/holdmail/owners"},
		"HOLDMAIL_TLS_CERT":       {"HOLDMAIL_TLS_KEY=/etc/key.pem"},
		"HOLDMAIL_TLS_KEY":        {"HOLDMAIL_TLS_CERT=/etc/chain.pem"},
		"HOLDMAIL_ACME_DOMAIN":    {"HOLDMAIL_ACME_ACCEPT_TERMS=yes"},
		"HOLDMAIL_ACME_HTTP_PORT": {"HOLDMAIL_ACME_DOMAIN=mail.example", "HOLDMAIL_ACME_ACCEPT_TERMS=yes"},
	}
	return cmp.Or(values[name], "1234"), needs[name]
}

func TestEverySettingHasAVariableAndAFlag(t *testing.T) {
	plain, _, err := load(t, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range settings(new(Config)) {
		value, needs := otherValue(t, s.env)
		byVariable, _, err := load(t, nil, append(needs, s.env+"="+value))
		if err != nil || reflect.DeepEqual(byVariable, plain) {
			t.Errorf("%s=%s changes no value; otherValue must return a valid one that is not the default (%v)", s.env, value, err)
		}
		byFlag, _, err := load(t, []string{"--" + s.flag, value}, needs)
		if err != nil || !reflect.DeepEqual(byFlag, byVariable) {
			t.Errorf("--%s %s gives %+v, %v; the variable gives %+v", s.flag, value, byFlag, err, byVariable)
		}
	}
}

func TestEachNameThatTheFileSuggestsTakesEffectThere(t *testing.T) {
	loadLines := func(lines ...string) (Loaded, error) {
		f, err := envfile.Parse("/etc/f", []byte(strings.Join(lines, "\n")))
		if err != nil {
			t.Fatal(err)
		}
		loaded, err := Sources{File: f, Environ: []string{"HOME=/home/ann"}}.Load()
		loaded.Config.Settings, loaded.Config.File, loaded.Config.StateFolder = nil, "", "" // they only repeat the file
		return loaded, err
	}
	suggested := map[string]bool{}
	for _, name := range append(Names(), relayfile.SettingsVariable, "SSL_CERT_FILE", "SSL_CERT_DIR", "HTTPS_PROXY", "ALL_PROXY", "GOMEMLIMIT", "HOLDMAIL_PULL_TO") {
		loaded, _ := loadLines(name+"_=1", name[1:]+"=1")
		for _, problem := range loaded.Problems {
			if _, near, found := strings.Cut(problem, "did you mean "); found {
				suggested[strings.TrimSuffix(near, "?")] = true
			}
		}
	}
	if len(suggested) != len(Names()) {
		t.Errorf("%d names are suggested, want the %d settings", len(suggested), len(Names()))
	}
	for name := range suggested {
		value, needs := otherValue(t, name)
		without, _ := loadLines(needs...) // they may be incomplete
		got, err := loadLines(append(needs, name+"="+value)...)
		if err != nil || len(got.Problems) > 0 || reflect.DeepEqual(got.Config, without.Config) {
			t.Errorf("%s=%s changes no value, or is not accepted: %q, %v", name, value, got.Problems, err)
		}
		if want, _, err := load(t, nil, append(needs, name+"="+value)); err != nil || !reflect.DeepEqual(got.Config, want) {
			t.Errorf("%s=%s gives %+v; in the environment it gives %+v, %v", name, value, got.Config, want, err)
		}
	}
}

func TestErrorNamesAllWrongSettings(t *testing.T) {
	_, _, err := load(t, []string{"--log-level=loud"}, []string{
		"ARCHON_DIDCOMM_PORT=0", "ARCHON_DIDCOMM_DB=mongo", "ARCHON_REDIS_URL=http://:password@localhost", "ARCHON_DIDCOMM_UPLOAD_LIMIT=5g",
		"ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=1000", "ARCHON_DIDCOMM_MAX_TOTAL_BYTES=999",
	})
	want := `wrong settings:
ARCHON_DIDCOMM_PORT (--port) is "0": want a whole number from 1 to 65535
ARCHON_DIDCOMM_DB (--db) is "mongo": want bolt, memory or redis
ARCHON_REDIS_URL (--redis-url) is "http://...@localhost": want a redis://, rediss:// or unix:/// URL, or redis-sentinel://HOST,HOST/0#MASTER, with %2F for / in a password
ARCHON_DIDCOMM_UPLOAD_LIMIT (--upload-limit) is "5g": want a size from 1 to 1gb, such as 64mb or a number of bytes
HOLDMAIL_LOG_LEVEL (--log-level) is "loud": want debug, info, warn or error
ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES (--max-recipient-bytes) is 1000 and ARCHON_DIDCOMM_MAX_TOTAL_BYTES (--max-total-bytes) is 999: want the first no larger than the second`
	if fmt.Sprint(err) != want {
		t.Errorf("got  %v\nwant %s", err, want)
	}
}

func TestTheTorProxyHasADefaultPort(t *testing.T) {
	for value, want := range map[string]string{"tor": "tor:9050", "127.0.0.1": "127.0.0.1:9050", "tor:9150": "tor:9150", "[::1]:9050": "[::1]:9050"} {
		if c, _, err := load(t, nil, []string{"ARCHON_DIDCOMM_TOR_PROXY=" + value}); err != nil || c.TorProxy != want {
			t.Errorf("%s: %q, %v; want %s", value, c.TorProxy, err, want)
		}
	}
}

func TestLongHookTTLNamesTheSettingOfPull(t *testing.T) {
	home := "CONCH_RELAY_SETUP=" + pairingKey(t).Setup().Code()
	for _, tt := range []struct{ setup, ttl, want string }{
		{home, "30d", "HOLDMAIL_PULL_MAX_AGE=30d"},
		{home, "169h", "HOLDMAIL_PULL_MAX_AGE=8d"},
		{"CONCH_RELAY_SETUP=conch-relay-1." + strings.Repeat("Q", 43) + "." + strings.Repeat("Q", 43), "30d", "Conch discards"},
		{home, "7d", ""},
		{"CONCH_RELAY_SETUP=", "30d", ""},
	} {
		_, got, err := load(t, nil, []string{tt.setup, "HOLDMAIL_HOOK_TTL=" + tt.ttl})
		if err != nil || len(got) != min(len(tt.want), 1) || !strings.Contains(strings.Join(got, ""), tt.want) {
			t.Errorf("%.25s, %s: warnings = %q, %v; want %q", tt.setup, tt.ttl, got, err, tt.want)
		}
	}
}

func TestWarnsOfMisspelledVariables(t *testing.T) {
	_, got, err := load(t, nil, []string{"HOLDMAIL_MAX_MESAGES=5", "ARCHON_NODE_NAME=x", "HOLDMAIL_DATA=/x", "HOLDMAIL_PULL_RELAY=https://r", "HOLDMAIL_SEND_NO_OUTBOX=on"})
	want := []string{"HOLDMAIL_MAX_MESAGES is not a setting of this version; did you mean HOLDMAIL_MAX_MESSAGES?"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("warnings = %q, %v; want %q", got, err, want)
	}
}

// Only the relay has these settings.

func TestDefaultDataFolder(t *testing.T) {
	for _, tt := range []struct {
		name    string
		environ []string
		want    string
	}{
		{"home", nil, "/home/ann/.local/state/holdmail"},
		{"XDG", []string{"XDG_STATE_HOME=/state"}, "/state/holdmail"},
		{"relative XDG is ignored", []string{"XDG_STATE_HOME=state"}, "/home/ann/.local/state/holdmail"},
		{"systemd", []string{"XDG_STATE_HOME=/state", "STATE_DIRECTORY=/var/lib/holdmail:/var/lib/other"}, "/var/lib/holdmail"},
		{"set", []string{"STATE_DIRECTORY=/var/lib/holdmail", "HOLDMAIL_DATA=/srv/mail"}, "/srv/mail"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c, _, err := load(t, nil, tt.environ)
			if err != nil || c.DataFolder != tt.want {
				t.Errorf("data folder = %q, %v; want %q", c.DataFolder, err, tt.want)
			}
		})
	}
}

func TestListenerForTor(t *testing.T) {
	for _, tt := range []struct {
		name     string
		environ  []string
		want     string
		warnings int
	}{
		{"without systemd", nil, "", 0},
		{"a runtime folder", []string{"RUNTIME_DIRECTORY=/run/holdmail:/run/other"}, "/run/holdmail/onion.sock", 0},
		{"a relative runtime folder", []string{"RUNTIME_DIRECTORY=run"}, "", 0},
		{"off", []string{"RUNTIME_DIRECTORY=/run/holdmail", "HOLDMAIL_ONION_LISTEN=off"}, "", 0},
		{"a path", []string{"RUNTIME_DIRECTORY=/run/holdmail", "HOLDMAIL_ONION_LISTEN=/run/tor/../mail.sock"}, "/run/mail.sock", 0},
		{"a port, which is not protected", []string{"HOLDMAIL_ONION_LISTEN=127.0.0.1:4237"}, "127.0.0.1:4237", 1},
		{"IPv6", []string{"HOLDMAIL_ONION_LISTEN=[::1]:4237"}, "[::1]:4237", 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c, warnings, err := load(t, nil, tt.environ)
			if err != nil || c.Onion.Listen != tt.want || len(warnings) != tt.warnings {
				t.Errorf("listens at %q with warnings %q, %v; want %q and %d warnings", c.Onion.Listen, warnings, err, tt.want, tt.warnings)
			}
		})
	}
}

func TestSocketForTheOperator(t *testing.T) {
	const home = "/home/ann/.local/state/holdmail/control.sock"
	for _, tt := range []struct {
		name    string
		environ []string
		want    string
	}{
		{"in the data folder", nil, home},
		{"in another data folder", []string{"HOLDMAIL_DATA=/srv/mail"}, "/srv/mail/control.sock"},
		{"a service", []string{"RUNTIME_DIRECTORY=/run/holdmail", "STATE_DIRECTORY=/var/lib/holdmail"}, "/run/holdmail/control.sock"},
		{"off", []string{"RUNTIME_DIRECTORY=/run/holdmail", "HOLDMAIL_CONTROL=off"}, ""},
		{"a path", []string{"RUNTIME_DIRECTORY=/run/holdmail", "HOLDMAIL_CONTROL=/run/b/../a.sock"}, "/run/a.sock"},
		{"no folder at all", []string{"HOME=", "ARCHON_DIDCOMM_DB=memory"}, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c, _, err := load(t, nil, tt.environ)
			if err != nil || c.ControlSocket != tt.want {
				t.Errorf("socket = %q, %v; want %q", c.ControlSocket, err, tt.want)
			}
			environ := append([]string{"HOME=/home/ann", "ARCHON_DIDCOMM_PORT=wrong"}, tt.environ...)
			if got := ControlSocket(environ); got != tt.want {
				t.Errorf("ControlSocket = %q with another setting that is wrong; want %q", got, tt.want)
			}
		})
	}
}

func TestSetupCodeFromSystemdCredential(t *testing.T) {
	key, other := pairingKey(t), pairingKey(t)
	for _, tt := range []struct {
		name, credential string
		environ          []string
		keyID, err       string
	}{
		{"a credential", key.Setup().Code() + "\n", nil, key.Setup().KeyID(), ""},
		{"the variable overrides it", key.Setup().Code(), []string{"CONCH_RELAY_SETUP=" + other.Setup().Code()}, other.Setup().KeyID(), ""},
		{"a malformed credential", "hm1.x.y", nil, "", "the credential relay-setup: want a setup code"},
		{"a malformed variable", key.Setup().Code(), []string{"CONCH_RELAY_SETUP=hm1.x.y"}, "", `CONCH_RELAY_SETUP (--relay-setup) is "hm1.x.y": want a setup code`},
		{"none", "", nil, "", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			folder := t.TempDir()
			if tt.credential != "" {
				if err := os.WriteFile(filepath.Join(folder, "relay-setup"), []byte(tt.credential), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			c, _, err := load(t, nil, append(tt.environ, "CREDENTIALS_DIRECTORY="+folder))
			if tt.err != "" {
				if err == nil || !strings.Contains(err.Error(), tt.err) {
					t.Errorf("Load = %v, want %q", err, tt.err)
				}
				return
			}
			if err != nil || c.Webhook.On() != (tt.keyID != "") || c.Webhook.On() && c.Webhook.Setups[0].KeyID() != tt.keyID {
				t.Errorf("setup is %v, %v; want key %q", c.Webhook.Setups, err, tt.keyID)
			}
		})
	}
}

func pairingKey(t testing.TB) seal.Key {
	t.Helper()
	key, err := seal.NewKey(false)
	if err != nil {
		t.Fatal(err)
	}
	return key
}
