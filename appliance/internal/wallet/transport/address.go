package transport

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/base/onion"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/network/posting"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/status"
)

const (
	// usualPath is the default base path of a relay.
	usualPath = "/didcomm"
	// surveyTimeout limits the requests that check a relay before a DID is created for it.
	surveyTimeout = 30 * time.Second
)

// IsDirect reports whether an address is in the user's own network, and needs no name server. Only such an address is
// called without the user's proxy, since the lookup of a name such as pi.lan would show it to others.
func IsDirect(address string) bool {
	host := cli.HostOf(address)
	_, notIP := netip.ParseAddr(host)
	return status.KindOf(address).IsNear() && (notIP == nil || host == "localhost" || strings.HasSuffix(host, ".local"))
}

// withScheme adds the likely scheme to an address without one. A name such as pi.lan may have a certificate, and gets
// https. A single word gets none, because it is more likely a mistake than a host.
func withScheme(typed string) string {
	plain := "http://" + typed
	kind := status.KindOf(plain)
	switch {
	case strings.Contains(typed, "://"):
		return typed
	case kind == status.Onion, IsDirect(plain):
		return plain
	case kind == status.PublicIP, strings.Contains(cli.HostOf(plain), "."):
		return "https://" + typed
	case strings.Contains(typed, ":"):
		return plain
	}
	return typed
}

// ParseRelay parses the address of a relay as a person types it.
func ParseRelay(typed string) (safehttp.Endpoint, error) {
	typed = withScheme(strings.TrimSpace(typed))
	if err := spelling.CheckURL(typed); err != nil {
		return safehttp.Endpoint{}, fmt.Errorf("want a URL such as https://relay.example, or an onion name: %w", err)
	}
	e, err := safehttp.ParseEndpoint(typed)
	if a, notIP := netip.ParseAddr(e.Host); notIP == nil && a.IsUnspecified() {
		return e, errors.New("that is a listen address: want an address that others can connect to")
	}
	if err == nil && e.Onion() && !onion.ValidHost(e.Host) {
		return e, errOnionName
	}
	return e, err
}

// Survey is the result of querying a relay before a DID is created for it.
type Survey struct {
	Endpoint string // to put into the DID
	Name     string // the endpoint that the relay publishes; may be ""
	Persona  string // in Endpoint; may be ""
	Hidden   bool   // the relay's only address for friends is an onion address, which it does not tell here
	Err      error  // why the relay gave no response

	relay *client.Client
}

// Survey asks the relay at an address for its endpoint. If it does not answer, an address without a path gets the usual one.
func (n Network) Survey(ctx context.Context, at safehttp.Endpoint) Survey {
	ctx, cancel := context.WithTimeoutCause(ctx, n.RuleFor(at.String()).Extend(surveyTimeout), errors.New("timed out"))
	defer cancel()
	candidates := []safehttp.Endpoint{at}
	usual := at.Path == "" || at.Path == usualPath
	if usual {
		at.Path = ""
		candidates = []safehttp.Endpoint{at.Below(usualPath), at}
	}
	var s Survey
	for _, candidate := range candidates {
		if s.relay, s.Err = n.Relay(ctx, candidate.String()); s.Err == nil {
			s.Name, s.Err = s.relay.Endpoint(ctx)
		}
		if s.Err == nil {
			s.Endpoint = candidate.String()
			break
		}
		if client.Temporary(s.Err) {
			break
		}
	}
	if s.Err != nil {
		_, persona := cli.CutPersona(candidates[0].String())
		return Survey{Endpoint: candidates[0].String(), Persona: persona, Err: cli.Interrupted(ctx, s.Err)}
	}
	// This machine's relay is queried at its root, so its base path must come from the endpoint that it publishes.
	if named, err := safehttp.ParseEndpoint(s.Name); err == nil && usual && named.Authority() == at.Authority() && named.Scheme == at.Scheme {
		s.Endpoint = named.String()
	}
	s.Hidden = s.Name == "" && IsAtHome(s.Endpoint) && hidesName(ctx, s.relay.HTTP, s.Endpoint)
	if relay, persona := cli.CutPersonaAt(ctx, s.Endpoint, n.Relay); persona != "" { // Refuses asks for a policy
		s.Persona = persona
		s.relay, s.Err = n.Relay(ctx, relay)
	}
	return s
}

// hidesName reports whether the relay at an endpoint says that it has a name which it does not show there.
func hidesName(ctx context.Context, caller *http.Client, endpoint string) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodHead, endpoint+"/health", nil)
	if err != nil {
		return false
	}
	answer, err := caller.Do(request)
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	return answer.Header.Get(posting.NameHeader) == posting.NameIsHidden
}

// OtherScheme returns the URL at which a relay answers with https instead of http, or the reverse, or "" if none does.
func (n Network) OtherScheme(ctx context.Context, at safehttp.Endpoint) string {
	scheme := "https://"
	if at.Scheme == "https" {
		scheme = "http://"
	}
	other, err := safehttp.ParseEndpoint(scheme + at.Authority() + at.Path)
	if err != nil {
		return ""
	}
	s := n.Survey(ctx, other)
	if s.Err == nil || IsUntrusted(s.Err) && other.Port == at.Port { // a certificate shows that the port speaks HTTPS
		return other.String()
	}
	return ""
}

// Refuses reports whether the relay keeps mail only for a list of owners, and an identity is not among them. Only an
// authenticated request can tell, because the list may have an entry that allows everybody.
func (s Survey) Refuses(ctx context.Context, owner *identity.Identity) bool {
	if s.relay == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	_, err := s.relay.Policy(ctx, owner.DID(), "", owner)
	if errors.Is(err, client.ErrAudience) {
		err = AskIfListed(ctx, s.relay, owner)
	}
	return IsUnlisted(err)
}
