package config

import (
	"crypto/sha256"
	"fmt"

	"github.com/holdmail/holdmail/appliance/internal/spelling"
)

// IsSecretURL reports whether the setting with the variable name is a URL of which any part may be secret, such as the
// topic of a push service.
func IsSecretURL(name string) bool {
	return name == "HOLDMAIL_ALERT_URL" || name == "HOLDMAIL_HEARTBEAT_URL"
}

// secretURL accepts an http or https URL as it is, with any login and query.
func secretURL(field *string) parser {
	return parser{want: "an http or https URL", set: func(text string) bool {
		*field = text
		return spelling.CheckURL(text) == nil
	}, check: spelling.CheckURL}
}

// shown returns the value of a setting for messages. A secret URL becomes a checksum, which shows that it has changed,
// and is too short to confirm a guess.
func shown(name, text string) string {
	if !IsSecretURL(name) || text == "" {
		return withoutPassword(text)
	}
	sum := sha256.Sum256([]byte(text))
	return fmt.Sprintf("(secret %x)", sum[:2])
}
