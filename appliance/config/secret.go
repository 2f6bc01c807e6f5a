package config

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/storage/engineinfo"
)

// IsSecretURL reports whether any part of the setting with the variable name may be secret, as in a URL with the topic of
// a push service.
func IsSecretURL(name string) bool {
	s, _ := find(name)
	return s.holds.has(secret)
}

// shown returns the value of a setting for messages. A secret becomes a checksum, which shows that it has changed,
// and is too short to confirm a guess.
func (s setting) shown(text string) string {
	if !s.holds.has(secret) || text == "" {
		return spelling.WithoutPassword(text)
	}
	sum := sha256.Sum256([]byte(text))
	return fmt.Sprintf("(secret %x)", sum[:2])
}

// withoutLogin is like spelling.WithoutPassword for the URL of a Redis server. It keeps the parameters that say where the mail is, and
// hides the others, because one that is misspelt may be a password.
func withoutLogin(url string) string {
	if engineinfo.ShownRedisURL(url) == "" {
		return spelling.WithoutPassword(url)
	}
	start, query, has := strings.Cut(url, "?")
	if at := strings.LastIndex(start, "@"); at >= 0 && !strings.Contains(start, "://") {
		start = "..." + start[at:]
	}
	if !has {
		return spelling.WithoutPassword(start)
	}
	query, master, _ := strings.Cut(query, "#")
	pairs := strings.Split(query, "&")
	for i, pair := range pairs {
		name, _, named := strings.Cut(pair, "=")
		switch {
		case !named:
			pairs[i] = "..."
		case !slices.Contains([]string{"db", "host", "port", "path", "family", "tls", "caFile", "serverName"}, name):
			pairs[i] = name + "=..."
		}
	}
	return strings.TrimSuffix(spelling.WithoutPassword(start)+"?"+strings.Join(pairs, "&")+"#"+master, "#")
}

// withoutSecrets hides passwords and secret URLs, and shows a setup code as the name of its key.
func (c Config) withoutSecrets(s setting, text string) string {
	switch {
	case s.holds.has(password):
		return cmp.Or(engineinfo.ShownRedisURL(text), "(not valid)")
	case s.holds.has(codes) && c.Webhook.On():
		var keys []string
		for _, setup := range c.Webhook.Setups {
			keys = append(keys, "(code of key "+setup.KeyID()+")")
		}
		return strings.Join(keys, ",")
	}
	return s.shown(text)
}
