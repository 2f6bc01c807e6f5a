package owners

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
)

var errNoOwner = errors.New("want a DID such as did:key:z..., or * for everyone")

// entry is what a line says.
type entry struct {
	everyone bool
	id       did.ID // that names the mailbox
	url      string
}

// parseEntry parses a line without its comment.
func parseEntry(line string) (entry, error) {
	fields := strings.Fields(line)
	if len(fields) == 0 {
		return entry{}, errNoOwner
	}
	if len(fields[0]) > did.MaxLength {
		return entry{}, fmt.Errorf("the line is too long: want a DID of at most %d bytes", did.MaxLength)
	}
	if len(fields) == 1 && fields[0] == Everyone {
		return entry{everyone: true}, nil
	}
	id, err := did.Parse(fields[0])
	if err != nil {
		return entry{}, errNoOwner
	}
	e := entry{id: id.Canonical()}
	if len(fields) > 2 {
		return entry{}, errors.New("want at most a URL after the DID, and # before a comment")
	}
	if len(fields) == 2 {
		e.url = fields[1]
		err = checkURL(e.url)
	}
	return e, err
}

// checkURL returns an error unless text is an http or https URL that can be called.
func checkURL(text string) error {
	if len(text) > maxURL {
		return fmt.Errorf("the line is too long: want an http or https URL of at most %d bytes", maxURL)
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
		return errors.New("want an http or https URL after the DID, or # before a comment")
	}
	return nil
}

// checkForm returns an error if the DID or the URL of a valid entry is mistyped.
func (e entry) checkForm() error {
	if err := e.id.CheckForm(); err != nil || e.url == "" {
		return err
	}
	if err := spelling.CheckURL(e.url); err != nil {
		return fmt.Errorf("the URL is mistyped: %w", err)
	}
	return nil
}
