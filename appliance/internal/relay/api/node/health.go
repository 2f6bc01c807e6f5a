package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
)

const (
	testTimeout   = 10 * time.Second
	maxTestAnswer = 64 << 10 // bytes
	// testInterval is the time between two tests of a node that seems well.
	testInterval = time.Minute
	// maxLimited is how long a rate limit may refuse all tests before that is a problem.
	maxLimited = 10 * time.Minute
)

// errLimited is the result of a test that has met a rate limit, which may be a proxy's. It becomes a problem after maxLimited.
var errLimited = errors.New("the node limits the rate of calls")

// health is what the calls and the tests have shown about the node. Any client can make a call fail, so only a test
// begins or ends a problem.
type health struct {
	mu       sync.Mutex // guards the rest
	answered time.Time
	tested   time.Time // when the last test began
	limited  time.Time // since when a rate limit has refused all tests, or zero
	doubted  bool      // a call has failed since the last test began
	problem  error
}

// called records the result of a call that was passed on.
func (h *health) called(succeeded bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if succeeded {
		h.answered = time.Now()
	} else {
		h.doubted = true
	}
}

// beginTest reports whether there is a reason for a test.
func (h *health) beginTest() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	due := h.doubted || h.problem != nil || time.Since(h.tested) >= testInterval
	if due {
		h.doubted, h.tested = false, time.Now()
	}
	return due
}

func (h *health) endTest(problem error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !errors.Is(problem, errLimited) {
		h.limited = time.Time{}
	} else if h.limited = cmp.Or(h.limited, time.Now()); time.Since(h.limited) < maxLimited {
		return
	}
	if h.problem = problem; problem == nil {
		h.answered = time.Now()
	}
}

// State returns when the node last answered, which is zero if it never did, and why the last test failed, or nil. The
// error contains no address and no text of the node.
func (a *API) State() (answered time.Time, problem error) {
	a.health.mu.Lock()
	defer a.health.mu.Unlock()
	return a.health.answered, a.health.problem
}

// Check tests the node if a call has failed since the last test, if that test has failed, or if it is a minute old. It
// looks up id as a wallet would. The DID need not exist.
func (a *API) Check(ctx context.Context, id did.ID) {
	if !a.health.beginTest() {
		return
	}
	if problem := a.test(ctx, id); ctx.Err() == nil {
		a.health.endTest(problem)
	}
}

func (a *API) test(ctx context.Context, id did.ID) error {
	ctx, cancel := context.WithTimeout(ctx, a.Way.Extend(testTimeout))
	defer cancel()
	err := a.lookUp(ctx, id)
	if err == nil || errors.Is(err, errLimited) {
		return err
	}
	e, ok := errors.AsType[*api.Error](a.explain(ctx, nil, err))
	if !ok {
		return ctx.Err()
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return fmt.Errorf("%s: %w", e.Message, errno)
	}
	return errors.New(e.Message)
}

// lookUp returns nil if a node answers a look-up.
func (a *API) lookUp(ctx context.Context, id did.ID) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, a.URL+"/api/v1/did/"+string(id), nil)
	if err != nil {
		return err
	}
	a.rewrite(r, r.URL)
	answer, err := a.transport.RoundTrip(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, maxTestAnswer))
	switch {
	case answer.StatusCode == http.StatusTooManyRequests:
		return errLimited
	case err != nil:
		return err
	case isLookUp(answer.StatusCode, text):
		return nil
	case answer.StatusCode == http.StatusOK:
		return &api.Error{Status: http.StatusBadGateway, Message: "the answer to a look-up does not come from a node"}
	}
	return &api.Error{Status: http.StatusBadGateway, Message: fmt.Sprintf("the node answered a look-up with %d", answer.StatusCode)}
}

// isLookUp reports whether an answer is the result of a look-up. Older nodes refuse an unknown DID with an error in JSON,
// and so does a relay that does not know the path.
func isLookUp(status int, text []byte) bool {
	var said struct {
		Document   json.RawMessage `json:"didDocument"`
		Resolution json.RawMessage `json:"didResolutionMetadata"`
		Error      string          `json:"error"`
	}
	if json.Unmarshal(text, &said) != nil {
		return false
	}
	isResult := said.Document != nil || said.Resolution != nil
	switch status {
	case http.StatusOK:
		return isResult
	case http.StatusBadRequest, http.StatusNotFound, http.StatusGone:
		return isResult || said.Error != "" && said.Error != verdict.NoSuchCall
	}
	return false
}
