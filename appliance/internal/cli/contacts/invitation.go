package contacts

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
)

const (
	invitationType = "https://didcomm.org/out-of-band/2.0/invitation"
	// maxInvitation is the size limit of a link, in bytes. It has room for the longest DID, and for small attachments.
	maxInvitation = 64 << 10
)

// ErrInvitation means that a link is meant as an invitation, but names no DID. It is wrapped with the cause.
var ErrInvitation = errors.New("the invitation link cannot be used")

// ErrShortLink means that a text is a link such as https://mail.example.org/to/ann.
var ErrShortLink = errors.New(`a short link is only for browsers, because its server would choose the key: ` +
	`ask its owner for the long link, which "holdmail identity show --link" prints`)

var (
	shortLink = lazy.Regexp(`(?i)^(https?://|[\w-]+\.)\S+/to/[a-z0-9]`)
	// linkStart matches the scheme of a link. A word before a link is none, even if a colon follows it.
	linkStart = lazy.Regexp(`^[A-Za-z][\w+.-]*:\S`)
	// inviting matches the parameter with an invitation, or with the id by which one could be fetched.
	inviting = lazy.Regexp(`[?&]_oob(id)?=([^&#]*)`)
)

// invitation is a part of a message of the protocol out-of-band 2.0.
type invitation struct {
	Type string `json:"type"`
	From string `json:"from"`
}

// isInvitation reports whether a text without marks is meant as an invitation link.
func isInvitation(text string) bool {
	return linkStart().MatchString(text) && inviting().MatchString(joinLines(text))
}

// parseInvitation returns the DID that a link invites to write to. It fetches nothing.
func parseInvitation(link string) (did.ID, error) {
	if len(link) > maxInvitation {
		return "", fmt.Errorf("it has more than %d bytes", maxInvitation)
	}
	found := inviting().FindStringSubmatch(joinLines(link))
	if found[1] != "" {
		return "", errors.New("it is a short link, which holdmail does not fetch")
	}
	var message invitation
	if json.Unmarshal(decodeParameter(found[2]), &message) != nil {
		return "", errors.New("it is cut off or damaged")
	}
	switch {
	case message.Type != invitationType:
		return "", errors.New("it is no invitation of DIDComm v2")
	case padded().MatchString(message.From):
		return "", ErrPadding
	}
	id, err := parseExactly(message.From)
	if err != nil {
		return "", fmt.Errorf("its sender %+.70q is not a valid DID", message.From)
	}
	return id, nil
}

// decodeParameter decodes base64 with either alphabet, with or without padding, and before the full stop of a sentence. It
// returns nil for another text.
func decodeParameter(value string) []byte {
	value, _ = url.PathUnescape(value) // "" after an error
	value = strings.NewReplacer("+", "-", "/", "_").Replace(strings.TrimRight(value, "=."))
	decoded, err := base64.RawURLEncoding.DecodeString(value)
	if err != nil {
		return nil
	}
	return decoded
}
