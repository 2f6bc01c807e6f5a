// Package relayfile lists the files of a relay, and keeps the notes in which one start tells the next where the mail was.
//
// It does not know what the other files contain.
package relayfile

import (
	"net/url"
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/storage/engineinfo"
)

// SettingsVariable is the variable that names the settings file, for holdmail serve and for the other commands.
const SettingsVariable = "HOLDMAIL_ENV_FILE"

// DatabaseName is the name of the database in the data folder, for the engine bolt.
const DatabaseName = "holdmail.db"

// StoresName is the name of the folder in the default data folder in which each relay records the stores that it has used.
const StoresName = "stores"

// File describes a file or a folder of a relay.
type File struct {
	Name string // the name in the data folder; if a setting names the file, a copy gets this name
	// Entry is the name in a whole backup, or "" if no backup contains the file. Existing backups fix these names.
	Entry string

	Setting   string // the variable that names the file; "" if it is always in the data folder
	Parameter string // the parameter with the path, if Setting is a URL
	Required  bool   // the relay does not start if it cannot read the file that Setting names

	Secret   bool // only an encrypted backup may contain it
	Needed   bool // the relay needs it on another machine
	ByRelay  bool // the relay writes it
	MarksRun bool // its presence proves that a relay has run in the folder, even an old version

	Label       string // what messages call the file; the manifest of a backup stores it
	Description string // its text in docs/files.md
}

// All returns all files that a relay keeps in its data folder, or that its settings name. To add a file, add a
// row: backup, restore, setup --data, config check and docs/files.md follow from it.
func All() []File {
	return []File{
		{Name: DatabaseName, Entry: DatabaseName, Needed: true, ByRelay: true, Label: "the mail",
			Description: "the [database](database.md): mail, webhook deliveries, policies and OpenPayload"},
		{Name: "notify.json", Entry: "data/notify.json", Secret: true, Needed: true, ByRelay: true, Label: "the notification URLs",
			Description: "the [notification URLs](notify.md) that wallets have set"},
		{Name: "acme", Entry: "data/acme", Secret: true, Needed: true, ByRelay: true, Label: "the certificates and the ACME account",
			Description: "a folder with the ACME account, the [certificates](https.md) and their keys"},
		{Name: "traffic.json", Entry: "data/traffic.json", ByRelay: true, MarksRun: true,
			Description: "the history for the charts of the [status page](status.md)"},
		{Name: "alerts.json", ByRelay: true, Description: "the [alerts](alerts.md) that were posted, so that a restart does not repeat them"},
		{Name: "failed-start.json", ByRelay: true, Description: "the [alert about a failed start](alerts.md#a-relay-that-cannot-start), if the relay could not record that alert in its own data folder. This file is in the default data folder"},
		{Name: "dismissed.json", ByRelay: true, Description: "the problems that you have dismissed with [`holdmail doctor --dismiss`](troubleshooting.md#dismiss-a-problem)"},
		{Name: "sentinels.json", ByRelay: true, Description: "the [Redis Sentinels](redis.md#sentinel) that the relay has discovered"},
		{Name: StoresName, ByRelay: true, Description: "a folder that records where the relay keeps its mail, and [where it has kept mail before](database.md#mail-that-is-left-behind). It stays in the default data folder, if the relay can write there. A service has it in `holdmail-records` beside that folder"},
		{Name: storeNote, ByRelay: true, Description: "where the relay kept its mail at the last start"},
		{Name: literalNote, ByRelay: true, Description: "the path of an earlier data folder, left by an upgrade"},
		{Name: "control.sock", ByRelay: true, MarksRun: true, Description: "the socket for commands such as `holdmail status`, if systemd provides no runtime folder"},
		{Name: "backup.json", ByRelay: true, Description: "the time and size of the last backup"},
		{Name: "backup-results.json", ByRelay: true, Description: "the [last result](backup.md#know-that-backups-work) of each kind of backup"},
		{Name: "backup.id", Description: "a random id that marks the backups of this installation"},
		{Name: "backup.number", Description: "the highest [number](backup.md#numbers) that a backup has had so far"},
		{Name: "backup.store", Description: "the number of the first whole backup [of the present store](backup.md#numbers)"},
		{Name: "backup.onion", Description: "the last onion address whose key was backed up"},
		{Name: "backup.keys", Description: "each onion address whose key was backed up, and the number from which backups [lack that key](backup.md#a-lost-onion-key)"},
		{Name: "backup.result", Description: "the result of a nightly backup from before an upgrade"},
		{Name: "holdmail.env", Entry: "holdmail.env", Secret: true, Needed: true, Label: "the settings",
			Description: "the settings of a [container](docker.md), or the restored settings if `restore` found no settings file on the machine"},
		{Name: "onion", Entry: "onion", Secret: true, Needed: true, Label: "the key of the onion address",
			Description: "a folder with the restored [onion key](tor.md#back-up-the-key), if the settings file is in the data folder"},
		{Name: "not-restored", Description: "a folder with the settings and drop-ins that `restore` did not apply, if the settings file is in the data folder"},

		{Name: "owners", Entry: "files/owners", Setting: "HOLDMAIL_MAILBOXES", Required: true, Needed: true, Label: "the owners",
			Description: "the [list of owners](owners.md). An unencrypted backup omits its notification URLs"},
		{Name: "tls-cert.pem", Entry: "files/tls-cert.pem", Setting: "HOLDMAIL_TLS_CERT", Required: true, Secret: true, Needed: true, Label: "the certificate",
			Description: "your own certificate. It counts as secret because the file may contain the key too"},
		{Name: "tls-key.pem", Entry: "files/tls-key.pem", Setting: "HOLDMAIL_TLS_KEY", Required: true, Secret: true, Needed: true, Label: "the key of the certificate",
			Description: "the private key of your certificate"},
		{Name: "acme-ca.pem", Entry: "files/acme-ca.pem", Setting: "HOLDMAIL_ACME_CA", Required: true, Needed: true, Label: "the authority of the ACME server",
			Description: "the certificate authority of a private ACME server"},
		{Name: "authorities.pem", Entry: "files/authorities.pem", Setting: "SSL_CERT_FILE", Needed: true, Label: "the trusted authorities",
			Description: "the certificate authorities that the relay trusts"},
		{Name: "redis-ca.pem", Entry: "files/redis-ca.pem", Setting: "ARCHON_REDIS_URL", Parameter: "caFile", Needed: true, Label: "the authority of the Redis server",
			Description: "the certificate authority of the [Redis](redis.md) server"},
	}
}

// WithPath returns a value of f.Setting that names path instead of the file in value.
func (f File) WithPath(value, path string) string {
	if f.Parameter == "" {
		return path
	}
	// The result contains no $, which ReplaceAllString would expand.
	escaped := strings.ReplaceAll(url.QueryEscape(path), "%2F", "/")
	return caFileParameter().ReplaceAllString(value, "${1}"+escaped)
}

var caFileParameter = lazy.Regexp(`([?&]caFile=)([^&#]*)`)

// Settings is the part of config.Config that this package calls.
type Settings interface {
	// Files returns the path that each setting for a file names, by its variable.
	Files() map[string]string
}

// Path returns the file that f.Setting names for a relay with the settings c, or "" if it names none. Parameter variables
// supplies the variables that are no settings, such as SSL_CERT_FILE.
func (f File) Path(c Settings, variables map[string]string) string {
	if path, isSetting := c.Files()[f.Setting]; isSetting {
		return path
	}
	return variables[f.Setting]
}

// RedisCAFile returns the caFile of a Redis URL that asks for TLS. It ignores a relative path, which depends on a
// working folder that the commands do not know.
func RedisCAFile(redisURL string) string {
	if !strings.HasPrefix(engineinfo.ShownRedisURL(redisURL), "rediss") {
		return ""
	}
	beforeFragment, _, _ := strings.Cut(redisURL, "#")
	all := caFileParameter().FindAllStringSubmatch(beforeFragment, -1)
	if all == nil {
		return ""
	}
	path, err := url.QueryUnescape(all[len(all)-1][2]) // the last one counts, as in ioredis
	if err != nil || !filepath.IsAbs(path) {
		return ""
	}
	return filepath.Clean(path)
}
