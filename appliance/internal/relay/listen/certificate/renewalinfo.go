package certificate

import (
	"context"
	"crypto/x509"
	"encoding/asn1"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/retryafter"
)

const (
	askTimeout    = 30 * time.Second
	maxAnswerSize = 64 << 10 // bytes
)

var (
	// errNotOffered means that the ACME server has no renewal information.
	errNotOffered = errors.New("no renewal information is offered")
	// errTemporary marks the failures after which the server is soon asked again.
	errTemporary = errors.New("the server is not available")
)

// window is the period in which the ACME server wants a certificate to be renewed.
type window struct {
	Start time.Time `json:"start"`
	End   time.Time `json:"end"`
}

// renewalInfo is the ACME server's answer about a certificate (RFC 9773, section 4.2).
type renewalInfo struct {
	Window      window `json:"suggestedWindow"`
	Explanation string `json:"explanationURL"`
}

// renewalInfo asks for the renewal information of a certificate, which needs no account. wait is the server's
// Retry-After, also after an error, or 0.
func (o *orderer) renewalInfo(ctx context.Context, leaf *x509.Certificate) (info renewalInfo, wait time.Duration, err error) {
	id := certificateID(leaf)
	if id == "" {
		return info, 0, errNotOffered
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var directory struct {
		RenewalInfo string `json:"renewalInfo"`
	}
	if wait, err = getJSON(ctx, o.transport, o.Directory, &directory); err != nil {
		return info, wait, err
	}
	if directory.RenewalInfo == "" {
		return info, 0, errNotOffered
	}
	if wait, err = getJSON(ctx, o.transport, strings.TrimSuffix(directory.RenewalInfo, "/")+"/"+id, &info); err != nil {
		return info, wait, err
	}
	if info.Window.Start.IsZero() || !info.Window.End.After(info.Window.Start) {
		return info, wait, errors.New("the server suggests a window that is not valid")
	}
	return info, wait, nil
}

// getJSON decodes the answer at a URL, and returns its Retry-After.
func getJSON[T any](ctx context.Context, transport http.RoundTripper, url string, answer *T) (wait time.Duration, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	req.Header.Set("User-Agent", userAgent)
	res, err := (&http.Client{Transport: transport}).Do(req)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", errTemporary, err)
	}
	defer res.Body.Close()
	if wait, given := retryafter.Lookup(res.Header); given {
		return max(wait, minAskDelay), decodeAnswer(res, answer)
	}
	return 0, decodeAnswer(res, answer)
}

func decodeAnswer[T any](res *http.Response, answer *T) error {
	switch {
	case res.StatusCode >= http.StatusInternalServerError:
		return fmt.Errorf("%w: it answers with status %d", errTemporary, res.StatusCode)
	case res.StatusCode != http.StatusOK:
		return fmt.Errorf("the server answers with status %d", res.StatusCode)
	}
	if err := json.NewDecoder(io.LimitReader(res.Body, maxAnswerSize)).Decode(answer); err != nil {
		return fmt.Errorf("reading the server's answer: %w", err)
	}
	return nil
}

// certificateID returns the name of a certificate at its ACME server (RFC 9773, section 4.1), or "" if the certificate
// does not name the key of its authority.
func certificateID(leaf *x509.Certificate) string {
	der, err := asn1.Marshal(leaf.SerialNumber)
	var serial asn1.RawValue
	if err == nil {
		_, err = asn1.Unmarshal(der, &serial)
	}
	if err != nil || len(leaf.AuthorityKeyId) == 0 {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(leaf.AuthorityKeyId) + "." + base64.RawURLEncoding.EncodeToString(serial.Bytes)
}
