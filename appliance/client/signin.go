package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/posting"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/status"
)

// nodeQuestionTimeout is how long the question about a relay's node may delay an error, without a proxy.
const nodeQuestionTimeout = 5 * time.Second

// signInError is a relay's refusal of a DID, with its cause and its remedy.
type signInError struct {
	answer  error
	remedy  string
	lasting bool // only a change of the relay's settings helps
}

func (e signInError) Error() string { return e.answer.Error() + "; " + e.remedy }

// Remedy returns the text without the relay's answer.
func (e signInError) Remedy() string { return e.remedy }

// Unwrap returns the answer. It adds errors.ErrUnsupported if waiting does not help.
func (e signInError) Unwrap() []error {
	if e.lasting {
		return []error{e.answer, errors.ErrUnsupported}
	}
	return []error{e.answer}
}

// explainSignIn adds the cause and the remedy to the error of a call with a proof for id, if the relay has refused that DID.
// It returns any other error unchanged.
func (c *Client) explainSignIn(ctx context.Context, id did.ID, err error) error {
	refused, ok := errors.AsType[*Error](err)
	switch {
	case !ok:
		return err
	case refused.Status == http.StatusForbidden && refused.Message == posting.NotServed:
		return signInError{answer: err, remedy: "unless the key of this address may be stolen, its operator must run: " + c.command("mailbox allow "+string(id))}
	case refused.Status == http.StatusServiceUnavailable && refused.Message == posting.Unresolved:
		return c.explainUnresolved(ctx, id, err)
	case refused.Status == http.StatusUnauthorized && refused.Message == verdict.BadSignature && id.Method() == "cid":
		return signInError{answer: err, remedy: signatureRemedy(c.askNode(ctx, id))}
	}
	return err
}

// explainUnresolved explains why a relay cannot look up id.
func (c *Client) explainUnresolved(ctx context.Context, id did.ID, err error) error {
	if method := id.Method(); slices.Contains([]string{"key", "jwk", "peer", "web"}, method) {
		remedy := fmt.Sprintf("the relay looks up a did:%s itself only if HOLDMAIL_RESOLVERS has %[1]s before gatekeeper, which its operator can set", method)
		if method == "web" {
			remedy += "; if it has, check that the host of your DID answers"
		}
		return signInError{answer: err, remedy: remedy}
	}
	setNode := "its operator must run: " + c.command("config set HOLDMAIL_NODE_URL=URL")
	switch c.askNode(ctx, id) {
	case nodeMissing:
		return signInError{answer: err, remedy: "the relay has no Archon node to look up your DID; " + setNode, lasting: true}
	case nodeNotPassedOn:
		return signInError{answer: err, remedy: "the relay has no Archon node for wallets; unless it has a Gatekeeper that does not answer, " + setNode, lasting: true}
	case nodeDown:
		return signInError{answer: err, remedy: nodeIsDown}
	case nodeUntold:
		return signInError{answer: err, remedy: `the relay's node is down, or is not set: its operator can tell with "` + c.command("doctor") + `"`}
	}
	return err // the node is back, or the relay was busy
}

const nodeIsDown = "the relay's node is down, so it cannot look up your DID until that is back"

// signatureRemedy says why a relay may have refused the signature of a did:cid.
func signatureRemedy(state nodeState) string {
	const checkKey = `--account and --index of "holdmail identity import"`
	switch state {
	case nodeOff:
		return "the relay looks up no did:cid: its operator must add gatekeeper to HOLDMAIL_RESOLVERS"
	case nodeDown: // the reference service answers 401 then
		return nodeIsDown
	case nodeLacksDID:
		return "the relay's node does not know your DID: check the DID, and that your wallet has published it"
	case nodeHasDID:
		return "the relay's node knows your DID, so your key may differ from the one in its document: check " + checkKey
	}
	return "the relay does not find your DID, or your key differs from the one in its document: check the DID, and " + checkKey
}

// nodeState is what a relay shows about its node.
type nodeState int

const (
	nodeUntold nodeState = iota
	nodeOff
	nodeMissing
	nodeNotPassedOn // an older relay passes on no look-ups, but may have a Gatekeeper for itself
	nodeDown
	nodeUp
	nodeLacksDID
	nodeHasDID
)

// askNode finds out what keeps the relay from looking up id. Older relays and the reference service name no state.
func (c *Client) askNode(ctx context.Context, id did.ID) nodeState {
	timeout := nodeQuestionTimeout
	if c.proxied {
		timeout += torRoundTrip
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var named posting.GatekeeperState
	_ = c.get(ctx, posting.GatekeeperPath, &named) // after an error, the look-up may tell
	switch named.State {
	case posting.GatekeeperOff:
		return nodeOff
	case posting.GatekeeperMissing:
		return nodeMissing
	case posting.GatekeeperDown:
		return nodeDown
	}
	state := c.lookUp(ctx, id)
	if named.State == posting.GatekeeperUp && state != nodeLacksDID && state != nodeHasDID {
		return nodeUp
	}
	return state
}

// lookUp looks up id as an Archon wallet does, at the root of the relay's host.
func (c *Client) lookUp(ctx context.Context, id did.ID) nodeState {
	u, err := url.Parse(c.base)
	if err != nil {
		return nodeUntold
	}
	var answer struct {
		Document   struct{ ID string }    `json:"didDocument"`
		Resolution struct{ Error string } `json:"didResolutionMetadata"`
	}
	err = c.call(ctx, request{method: http.MethodGet, url: u.Scheme + "://" + u.Host + "/api/v1/did/" + string(id)}, &answer)
	refused, isRefused := errors.AsType[*Error](err)
	switch {
	case isRefused && refused.Message == verdict.NoSuchCall:
		return nodeNotPassedOn
	case isRefused && refused.Status >= http.StatusInternalServerError, answer.Resolution.Error == "internalError":
		return nodeDown
	case answer.Resolution.Error != "":
		return nodeLacksDID
	case answer.Document.ID != "":
		return nodeHasDID
	}
	return nodeUntold
}

// command returns a command of holdmail as the relay's operator must type it.
func (c *Client) command(args string) string {
	if c.Installation == nil {
		return status.Installation("").Command(args)
	}
	return c.Installation.Command(args)
}
