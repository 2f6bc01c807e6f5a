package pull

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/fetch"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/retry"
)

// ShortPauses makes the pauses of a Pull short.
func (p *Pull) ShortPauses() {
	short := retry.Backoff{Min: time.Millisecond, Max: 2 * time.Millisecond}
	p.pauses = pauses{relay: retry.Backoff{Min: time.Millisecond, Max: 10 * time.Millisecond}, poll: short, journal: short, probe: short, retry: short, gathering: time.Hour}
}

// SetGathering changes how long a hook waits for the end of a backlog.
func (p *Pull) SetGathering(d time.Duration) { p.pauses.gathering = d }

// SetRetryPause changes the pause between the tries of a delivery.
func (p *Pull) SetRetryPause(d time.Duration) { p.pauses.retry = retry.Backoff{Min: d, Max: d} }

// SetProbePause changes the pause between the probes of a target that cannot be reached.
func (p *Pull) SetProbePause(d time.Duration) { p.pauses.probe = retry.Backoff{Min: d, Max: d} }

// SetTransport replaces the transport.
func (r *Relay) SetTransport(t http.RoundTripper) { r.http.Transport = t }

// ShortTimeouts makes the timeouts of calls short, and trusts roots.
func (r *Relay) ShortTimeouts(roots *x509.CertPool) {
	r.idleTimeout = time.Second
	r.Trust(roots)
	trust := r.connections.adjust
	r.connections.adjust = func(t *http.Transport) {
		trust(t)
		t.HTTP2.SendPingTimeout, t.HTTP2.PingTimeout = 250*time.Millisecond, 250*time.Millisecond
	}
}

// Trust makes calls trust roots.
func (r *Relay) Trust(roots *x509.CertPool) {
	r.connections.adjust = func(t *http.Transport) { t.TLSClientConfig = &tls.Config{RootCAs: roots} }
}

// RenewConnections opens new connections for new calls, if the old ones are older than maxAge.
func (r *Relay) RenewConnections(maxAge time.Duration) {
	r.SetConnectionAge(maxAge)
	r.connections.renew()
}

// SetConnectionAge changes how long a Pull uses connections.
func (r *Relay) SetConnectionAge(d time.Duration) {
	r.connections.mu.Lock()
	defer r.connections.mu.Unlock()
	r.connections.maxAge = d
}

// Next polls once, without a wait.
func (r *Relay) Next(ctx context.Context) error {
	_, err := r.next(ctx, 0, fetch.MaxBatch, "", time.Now())
	return err
}

// Acknowledge acknowledges one delivery.
func (r *Relay) Acknowledge(ctx context.Context, id string) error {
	return r.acknowledge(ctx, []string{id}, nil)
}

// Route returns the clean path for a request to a path below a hook.
func Route(h Hook, sent string) (path string, err error) { return h.route(sent) }

// LongPollPauses makes the pauses between polls longer than a test.
func (p *Pull) LongPollPauses() { p.pauses.poll = retry.Backoff{Min: time.Hour, Max: time.Hour} }

// ReadDeliveries reads an answer with deliveries, and returns their ids.
func ReadDeliveries(answer io.Reader, max int) (ids []string, err error) {
	b, err := fetch.ReadBatch(answer, max)
	for _, d := range b.Deliveries {
		ids = append(ids, d.ID)
	}
	return ids, err
}
