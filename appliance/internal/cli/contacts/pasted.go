package contacts

import (
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
)

const scheme = "did:"

// ErrPadding means that a DID ends an element with base64 padding.
var ErrPadding = errors.New(`the DID contains base64 padding ("="), which no DID may have. Without it, it would be another DID: ` +
	"ask its owner for a DID that was made without padding")

var (
	padded = lazy.Regexp(`^did:(peer|jwk):.*(=|%3[dD])(\.|$)`)
	// fixedForm matches the DIDs in which a missing or an added character is noticed: by CheckForm, or by their length.
	fixedForm = lazy.Regexp(`^did:(key:|jwk:|peer:|cid:bagaaiera[a-z2-7]{52}\.?$)`)
	// withoutService matches a did:peer:2 that ends with a key.
	withoutService = lazy.Regexp(`^did:peer:2.*\.[^S.][^.]*$`)
)

// IsDID reports whether a text is meant as a DID or an invitation link, although it may be mistyped. No name of a contact is.
func IsDID(text string) bool {
	text = trimMarks(text)
	joined := joinLines(text)
	return len(joined) >= len(scheme) && strings.EqualFold(joined[:len(scheme)], scheme) || isInvitation(text)
}

// ParseDID parses a DID, or an invitation link with one, that a person has typed or pasted. It may be wrapped, quoted, in
// brackets, or followed by the punctuation of its sentence. The warning is not empty if the person may have meant
// another DID.
func ParseDID(text string) (id did.ID, warning string, err error) {
	if !IsDID(text) {
		return "", "", notDID(text)
	}
	wrapped := trimMarks(text)
	if isInvitation(wrapped) {
		if id, err = parseInvitation(wrapped); err != nil {
			err = fmt.Errorf("%w: %w; ask for the whole link with _oob=, or for the DID itself", ErrInvitation, err)
		}
		return id, "", err
	}
	joined := scheme + joinLines(wrapped)[len(scheme):] // a phone begins a sentence with a capital
	if padded().MatchString(joined) {
		return "", "", ErrPadding
	}
	id, warning, err = parseSentenceEnd(joined)
	switch {
	case errors.Is(err, did.ErrNotDID):
		return "", "", notDID(text)
	case err != nil:
		return "", "", err
	case len(joined) != len(wrapped) && !fixedForm().MatchString(joined):
		return "", "", fmt.Errorf("%s is not a DID: it has a space or a line break; if you mean %.200s, give it in one piece", displayname.Quote(text), id)
	}
	return id, warning, nil
}

func notDID(text string) error {
	if shortLink().MatchString(trimMarks(text)) {
		return fmt.Errorf("%s is not a DID: %w", displayname.Quote(text), ErrShortLink)
	}
	return fmt.Errorf("%s is not a DID: want the address alone, such as did:peer:2..., without a # or other words", displayname.Quote(text))
}

// parseSentenceEnd parses a DID that a full stop may follow. A DID may also end with a full stop of its own.
func parseSentenceEnd(text string) (id did.ID, warning string, err error) {
	id, err = parseExactly(text)
	short, hasStop := strings.CutSuffix(text, ".")
	switch {
	case !hasStop || strings.HasSuffix(short, "."): // several dots stand for a part that is left out
		return id, "", err
	case err == nil && id.Method() != "cid": // a CID has only letters and digits
		return id, fmt.Sprintf("the full stop counts as part of %.200s: if it only ends a sentence, leave it out", id), nil
	case withoutService().MatchString(short):
		warning = "the full stop after the DID is left out, and the DID has no endpoint: check that it does not continue on another line"
	}
	id, err = parseExactly(short)
	return id, warning, err
}

func parseExactly(text string) (did.ID, error) {
	id, err := did.Parse(text)
	if err != nil {
		return "", err
	}
	return id, id.CheckForm()
}

// trimMarks removes the invisible characters in a text, and the quotes, brackets and punctuation around it. A full stop
// stays if it directly follows the DID.
func trimMarks(text string) string {
	text = strings.TrimFunc(without(text, func(c rune) bool { return unicode.Is(unicode.Cf, c) }), isMark)
	if rest, ok := strings.CutSuffix(text, "."); ok && strings.TrimRightFunc(rest, isMark) != rest {
		return strings.TrimRightFunc(rest, isMark)
	}
	return text
}

// isMark reports whether a character at the end of a DID belongs to the text around it. The exceptions may be part of
// the DID, or show that it is cut off.
func isMark(c rune) bool {
	return (unicode.IsSpace(c) || unicode.IsPunct(c) || unicode.IsSymbol(c)) && !strings.ContainsRune(".-_:=%#/@…\ufffd", c)
}

// joinLines removes white space, and the margins of a quoted mail and of holdmail read.
func joinLines(text string) string {
	return without(text, func(c rune) bool { return unicode.IsSpace(c) || c == '>' || c == '|' })
}

func without(text string, drop func(rune) bool) string {
	return strings.Join(strings.FieldsFunc(text, drop), "")
}
