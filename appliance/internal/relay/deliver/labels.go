package deliver

import (
	"net/http"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox/parts"
)

// Headers with which the sender of an envelope, or a relay that sends it on, says something about it.
const (
	ForwardedHeader = "Holdmail-Forwarded" // "1": the next relay must not forward the envelope
	CopyHeader      = "Holdmail-Copy"      // "1": it must not send copies to other relays either
	RecipientHeader = "Holdmail-Recipient" // the one recipient that the envelope is sent for, as mailbox.ShortName names it
	TTLHeader       = "Holdmail-TTL"       // time until the envelope expires, as policy.ParseTTL parses it
	TagHeader       = "Holdmail-Tag"       // percent-encoded
)

// Paths below the endpoint of a relay that take envelopes, too.
const (
	ArchivePath = "/archive" // the envelope goes to the archives of its recipients
	PersonaPath = "/as/"     // the name of a persona follows
)

// RouteLabels returns what the headers of a request say about the way that an envelope has come. They need no proof,
// because they can only shorten its further way.
func RouteLabels(h http.Header) mailbox.Labels {
	return mailbox.Labels{
		Forwarded: h.Get(ForwardedHeader) != "", Copy: h.Get(CopyHeader) != "", Needed: h.Get(parts.NeededHeader) != "",
		Recipient: h.Get(RecipientHeader),
	}
}

// LabelsAt reports whether the relay with these endpoints takes envelopes at to: at one of them, or below it
// for archives or for a persona. It returns what the path says about an envelope.
func LabelsAt(own []safehttp.Endpoint, to safehttp.Endpoint) (l mailbox.Labels, ok bool) {
	for _, e := range own {
		path, below := strings.CutPrefix(to.Path, e.Path)
		if !below || e.Below(path) != to {
			continue
		}
		persona, named := strings.CutPrefix(path, PersonaPath)
		switch {
		case path == "":
			return mailbox.Labels{}, true
		case path == ArchivePath:
			return mailbox.Labels{Archive: true}, true
		case named && !strings.Contains(persona, "/"):
			return mailbox.Labels{Persona: persona}, true
		}
	}
	return mailbox.Labels{}, false
}
