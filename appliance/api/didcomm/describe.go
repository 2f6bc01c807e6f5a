package didcomm

import (
	_ "embed" // for the page
	"io"
	"net/http"
	"strings"
)

// description is for a person who opens the endpoint.
const description = `This is a DIDComm mailbox, run with holdmail.

Wallets leave encrypted messages here, and the wallets of the recipients fetch them. The
mailbox cannot read them, and a browser has nothing to show.
`

// usage follows the description in a browser, where the QR code of a relay leads.
const usage = `
To get your mail here, copy the URL of this page.

In holdmail, run: holdmail identity new --relay URL

In Archon's wallet, enter it under More, DIDComm, Endpoint, and choose Publish. Ask the
operator of this mailbox which Node URL to enter under Settings.
`

// invitationPage says what to do with an invitation link. A stranger may have made the link, so the page shows no part of
// it. The page refers to no other URL, so it also works below the path of a proxy, and at an onion address.
//
//go:embed invitation.html
var invitationPage string

// describe answers a GET of the endpoint. Invitation links lead here too, because they begin with the endpoint.
func (a *API) describe(w http.ResponseWriter, r *http.Request) error {
	w.Header().Add("Vary", "Accept")
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	text := description
	switch {
	case !isFromBrowser(r):
	case strings.Contains("&"+r.URL.RawQuery, "&_oob="): // package url would drop a damaged value
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.Header().Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
		text = invitationPage
	default:
		text += usage
	}
	_, err := io.WriteString(w, text)
	return err
}

func isFromBrowser(r *http.Request) bool {
	return strings.Contains(strings.ToLower(strings.Join(r.Header.Values("Accept"), ",")), "text/html")
}
