package invitation

import (
	_ "embed" // for the parts of the page
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"

	"github.com/holdmail/holdmail/appliance/internal/network/localpage"
)

// The page refers to no other URL, so it also works below the path of a proxy, and at an onion address.
var (
	//go:embed page.html
	pageHTML string
	//go:embed form.html
	formHTML string
	//go:embed unknown.html
	unknownHTML string
	//go:embed script/x25519.js
	x25519JS string
	//go:embed script/encoding.js
	encodingJS string
	//go:embed script/envelope.js
	envelopeJS string
	//go:embed script/deposit.js
	depositJS string
	//go:embed script/compress.js
	compressJS string
	//go:embed script/flight.js
	flightJS string
	//go:embed script/patience.js
	patienceJS string
	//go:embed script/parts.js
	partsJS string
	//go:embed script/transfer.js
	transferJS string
	//go:embed script/awake.js
	awakeJS string
	//go:embed script/waiting.js
	waitingJS string
	//go:embed script/taps.js
	tapsJS string
	//go:embed script/form.js
	formJS string
)

var (
	withoutForm = sync.OnceValue(func() string {
		return strings.NewReplacer("{{form}}", "", "{{script}}", "").Replace(localpage.Styled(pageHTML))
	})
	withForm = sync.OnceValue(func() string {
		// The attribute keeps Cloudflare's Rocket Loader from replacing the element.
		script := `<script data-cfasync="false">` + encodingJS + x25519JS + envelopeJS + depositJS + compressJS + patienceJS + flightJS +
			partsJS + transferJS + awakeJS + waitingJS + tapsJS + localpage.AttachingScript() + formJS + "</script>"
		return strings.NewReplacer("{{form}}", formHTML, "{{script}}", script).Replace(localpage.Styled(pageHTML))
	})
	formPolicy = sync.OnceValue(func() string { return localpage.PolicyOf(withForm()) })

	unknown       = sync.OnceValue(func() string { return localpage.Styled(unknownHTML) })
	unknownPolicy = sync.OnceValue(func() string { return localpage.PolicyOf(unknown()) })
)

// reason tells a visitor why the page shows no form. A stranger may have made the link, so no reason quotes it.
type reason string

const (
	damaged     reason = "This link is cut off or damaged. Copy all of it into the address bar, or ask for it again."
	needsWallet reason = "To write to this address, you need an app that is called a wallet. Open the last box below for the steps."
	notOffered  reason = "This server offers no form for this link. Tell the person who gave it to you, or use a wallet app."
	// needsScript stays visible unless the script runs. A noscript element would stay hidden if a proxy's policy blocks the script.
	needsScript reason = "The form needs JavaScript, because your browser encrypts the message. If no form appears, allow JavaScript " +
		"for this page, or update your browser. If that does not help, tell the person who gave you the link."
)

// ServeFixed answers that a link has no form. The response is the same for all links and all settings.
func ServeFixed(w http.ResponseWriter, r *http.Request) error { return serveReason(w, r, notOffered) }

// serveReason serves the page to every client that accepts it, even to one that prefers JSON. A wallet can trust that 200,
// whereas a 404 may come from a proxy whose relay is off.
func serveReason(w http.ResponseWriter, r *http.Request, why reason) error {
	if PrefersJSON(r) && !AcceptsPage(r) {
		return refuse(w, why)
	}
	return serve(w, withoutForm(), why, nil)
}

// serveUnknown answers a short link that leads nowhere.
func serveUnknown(w http.ResponseWriter, r *http.Request) error {
	w.Header().Add("Vary", "Accept")
	if PrefersJSON(r) {
		return refuseUnknown(w)
	}
	setHeaders(w.Header(), unknownPolicy())
	w.WriteHeader(http.StatusNotFound)
	_, err := io.WriteString(w, unknown())
	return err
}

func serveForm(w http.ResponseWriter, r *http.Request, o offer) error {
	if PrefersJSON(r) {
		return serveOffer(w, o)
	}
	offerJSON, err := json.Marshal(o)
	if err != nil {
		return fmt.Errorf("encoding the offer of a form: %w", err)
	}
	return serve(w, withForm(), needsScript, offerJSON)
}

func serve(w http.ResponseWriter, document string, why reason, offerJSON []byte) error {
	setHeaders(w.Header(), formPolicy())
	_, err := strings.NewReplacer("{{reason}}", string(why), "{{offer}}", base64.StdEncoding.EncodeToString(offerJSON)).WriteString(w, document)
	return err
}

func setHeaders(h http.Header, policy string) {
	localpage.Isolate(h, policy)
	h.Set("Cache-Control", "no-store, no-transform") // a script that a proxy has minified does not match its hash
	h.Set("Content-Type", "text/html; charset=utf-8")
}
