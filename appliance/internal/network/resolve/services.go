package resolve

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
)

const (
	// MaxServiceRequests is how many requests a Services makes at the same time. It is as many as package
	// dispatch has workers, so that none of them waits for hosts that hang.
	MaxServiceRequests = 24

	servicesTTL    = 5 * time.Minute
	maxServiceDIDs = 128 // each has at most 40 KiB of services
	// serviceTimeout is a little longer than a Courier takes to report that a host is not public, because
	// an earlier end would tell the client what that time hides.
	serviceTimeout = 15 * time.Second
)

// Getter is the part of safehttp.Courier that looks up services.
type Getter interface {
	Get(ctx context.Context, from safehttp.Endpoint, mediaTypes string, accept func(document []byte) error) error
}

// Services looks up the services of DIDs. Anyone who can write a delivery policy can make it request a
// document, so it does so under the rules for deliveries, which also lead to any host that a client names.
// It remembers the services of the last 128 DIDs for five minutes. It is safe for concurrent use.
type Services struct {
	Timeout time.Duration // limits a lookup; NewServices sets 15 seconds

	web        Getter
	gatekeeper *Gatekeeper
	known      *lru.Cache[did.ID, knownServices]
	slots      chan struct{} // holds one value per request in progress
}

// knownServices are the services of a DID.
type knownServices struct {
	services []did.Service
	expires  time.Time
}

// NewServices returns a Services that requests the documents of did:web through web. It asks gatekeeper
// for the documents of other methods, unless it is nil.
func NewServices(web Getter, gatekeeper *Gatekeeper) *Services {
	known, err := lru.New[did.ID, knownServices](maxServiceDIDs)
	if err != nil {
		panic("resolve: " + err.Error()) // only a size below 1 is an error
	}
	return &Services{serviceTimeout, web, gatekeeper, known, make(chan struct{}, MaxServiceRequests)}
}

// Services returns the services in the document of id. It returns ErrNotFound if the DID does not exist,
// and ErrUnreachable if that cannot be determined at the moment.
func (s *Services) Services(ctx context.Context, id did.ID) ([]did.Service, error) {
	if isStatic(id) {
		if id.IsShort() {
			return nil, fmt.Errorf("%w: the short form of a did:peer:4 does not contain its services", ErrNotFound)
		}
		return did.PeerServices(id), nil
	}
	if k, ok := s.known.Get(id); ok && time.Now().Before(k.expires) {
		return k.services, nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	select {
	case s.slots <- struct{}{}:
		defer func() { <-s.slots }()
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: too many services are being looked up", ErrUnreachable)
	}
	found, err := s.lookUp(ctx, id)
	if err == nil {
		s.known.Add(id, knownServices{found, time.Now().Add(servicesTTL)})
	}
	return found, err
}

func (s *Services) lookUp(ctx context.Context, id did.ID) ([]did.Service, error) {
	document, err := Parties{Web: s.web, Gatekeeper: s.gatekeeper}.document(ctx, id)
	if errors.Is(err, ErrNotAsked) {
		return nil, fmt.Errorf("%w: its method has no resolver", ErrNotFound)
	}
	_, found := did.ParseServices(document)
	return found, err
}

// webDocument returns the text of the document of a did:web.
func webDocument(ctx context.Context, web Getter, id did.ID) ([]byte, error) {
	u, err := did.WebURL(id)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotFound, err)
	}
	from, err := safehttp.ParseEndpoint(u.String())
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotFound, err)
	}
	var found []byte
	err = web.Get(ctx, from, webMediaTypes, func(document []byte) error {
		if stated, _ := did.ParseServices(document); stated != string(id) {
			return &safehttp.Failure{Party: safehttp.Relay, Status: http.StatusNotFound, Message: "the answer is not the document of this DID"}
		}
		found = bytes.Clone(document)
		return nil
	})
	if err != nil {
		return nil, webFailure(err)
	}
	return found, nil
}

// webFailure returns ErrNotFound if another request for the document would fail in the same way, and
// otherwise ErrUnreachable.
func webFailure(err error) error {
	if f, ok := errors.AsType[*safehttp.Failure](err); ok {
		switch {
		case f.Status == http.StatusNotFound, f.Status == http.StatusGone:
			return fmt.Errorf("%w: according to its host", ErrNotFound)
		case f.Status/100 == 3:
			return fmt.Errorf("%w: its host redirects, and redirects are not followed", ErrNotFound)
		}
	}
	return fmt.Errorf("%w: did:web: %w", ErrUnreachable, err)
}
