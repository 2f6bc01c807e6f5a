package transport

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
)

// maxReason is how many bytes of a failed lookup's response are searched for its reason.
const maxReason = 1 << 10

// node is a place at which DIDs are looked up.
type node struct {
	url     string
	isRelay bool // it is the user's relay, which passes lookups on
}

// reworded is an error with another text.
type reworded struct {
	text  string
	cause error
}

func (e reworded) Error() string { return e.text }

// Unwrap returns the error that decides whether a later attempt may work.
func (e reworded) Unwrap() error { return e.cause }

// missingNode is the error of a lookup at a place without a node.
type missingNode struct{ reworded }

// LacksNode reports whether a lookup has failed because no node is set up. The error may still be temporary, if a stopped
// node would look the same.
func LacksNode(err error) bool {
	_, ok := errors.AsType[missingNode](err)
	return ok
}

// explain returns the error of a lookup of id as a sentence that says what to do.
func (n node) explain(id did.ID, err error, answer *lookupAnswer) error {
	const another = "--gatekeeper names another node"
	name := "the node at " + n.url
	if n.isRelay {
		name = "the node of your relay at " + n.url
	}
	switch {
	case errors.Is(err, errors.ErrUnsupported), answer.status == http.StatusNotFound && errors.Is(err, resolve.ErrUnreachable):
		return missingNode{reworded{n.missingText(id, err, answer), err}}
	case errors.Is(err, resolve.ErrNotFound) && id.Method() == "cid":
		return reworded{fmt.Sprintf("DID not found: %s does not know it; check the DID with its owner, or %s", name, another), err}
	case errors.Is(err, resolve.ErrNotFound):
		return reworded{fmt.Sprintf("DID not found: holdmail does not look up a did:%s itself, and %s does not know it; %s", id.Method(), name, another), err}
	case !errors.Is(err, resolve.ErrUnreachable):
		return fmt.Errorf("%s: %w; %s", name, err, another)
	case n.isRelay && answer.status == 0:
		return reworded{fmt.Sprintf("your relay at %s, which passes look-ups on, does not answer (%s); %s", n.url, answer.reason(err), another), err}
	case answer.status == 0 || answer.status >= http.StatusInternalServerError:
		return reworded{fmt.Sprintf("%s is down or unreachable (%s); %s", name, answer.reason(err), another), err}
	}
	return reworded{fmt.Sprintf("%s gives no usable answer (%s); %s", name, answer.reason(err), another), err}
}

// missingText says that n has no node. Only a holdmail relay has a setting for one.
func (n node) missingText(id did.ID, err error, answer *lookupAnswer) string {
	relay := "the relay at " + n.url
	if n.isRelay {
		relay = "your relay at " + n.url
	}
	setNode := `its operator can set one with "` + installed.HowAt(n.url).Command("config set HOLDMAIL_NODE_URL=URL") + `", or you can name one with --gatekeeper URL`
	switch {
	case id.Method() != "cid":
		return fmt.Sprintf("holdmail does not look up a did:%s itself, and no node answers at %s: name one that knows this method with --gatekeeper URL", id.Method(), n.url)
	case errors.Is(err, errors.ErrUnsupported):
		return fmt.Sprintf("%s has no Archon node, which a did:cid needs: %s", relay, setNode)
	case n.isRelay && answer.isOfReference():
		return relay + " has no Archon node, which a did:cid needs: name one with --gatekeeper URL, or in ARCHON_GATEKEEPER_URL"
	case n.isRelay:
		return fmt.Sprintf("%s has no Archon node, or a proxy in front of it does not pass on /api/v1/did (404): %s", relay, setNode)
	}
	return fmt.Sprintf("no Archon node answers at %s (404): check that URL, or name another with --gatekeeper URL", n.url)
}

// lookupAnswer is an http.RoundTripper for one lookup. It keeps what package resolve leaves out of its errors.
type lookupAnswer struct {
	next   http.RoundTripper
	status int    // 0 if nothing has answered
	start  []byte // the start of the body, unless the status is 200
}

// RoundTrip implements http.RoundTripper.
func (a *lookupAnswer) RoundTrip(req *http.Request) (*http.Response, error) {
	a.status, a.start = 0, nil
	res, err := a.next.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	a.status = res.StatusCode
	if res.StatusCode != http.StatusOK {
		a.start, _ = io.ReadAll(io.LimitReader(res.Body, maxReason)) // the next read reports the error
		res.Body = struct {
			io.Reader
			io.Closer
		}{io.MultiReader(bytes.NewReader(a.start), res.Body), res.Body}
	}
	return res, nil
}

// CloseIdleConnections lets an http.Client close the connections of the next RoundTripper.
func (a *lookupAnswer) CloseIdleConnections() {
	(&http.Client{Transport: a.next}).CloseIdleConnections()
}

// isOfReference reports whether the response is the 404 page of Archon's reference relay.
func (a *lookupAnswer) isOfReference() bool {
	return bytes.Contains(a.start, []byte("Cannot GET /api/v1/did/"))
}

// reason returns the server's error message, or else the cause in err.
func (a *lookupAnswer) reason(err error) string {
	var body struct{ Error string }
	if json.Unmarshal(a.start, &body) == nil && body.Error != "" {
		return fmt.Sprintf("%d: %s", a.status, terminal.Line(body.Error))
	}
	cause := strings.TrimPrefix(err.Error(), resolve.ErrUnreachable.Error()+": ")
	const name = resolve.GatekeeperName
	return strings.NewReplacer(name+": ", "", name+"'s", "its", name, "it").Replace(cause)
}
