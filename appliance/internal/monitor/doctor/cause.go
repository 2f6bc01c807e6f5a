package doctor

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/network/idle"
	"github.com/holdmail/holdmail/appliance/internal/network/neterr"
	"github.com/holdmail/holdmail/appliance/status"
)

// Cause explains why a call to a relay has failed. Why states only what the error proves, and Do names every cause that
// fits it.
type Cause struct {
	Why, Do       string
	More          string // ends the advice if the failure is a problem
	Unconnected   bool   // there was no connection, which may be so from this machine only
	OfCertificate bool   // the server has no certificate that this machine accepts
}

// Route is what the caller knows about the way to a relay, in words for advice.
type Route struct {
	Kind        status.AddressKind // "" if it is not known
	Setting     string             // the setting that has the address
	Relay       string             // where requests must arrive
	Certificate string             // where the server's certificate is kept
	ACME        bool               // the relay orders its certificates itself
	Connect     string             // what to do if there is no connection
}

// CallAdvice says what to do about the error of a home computer's call to its relay. setting has the relay's address.
func CallAdvice(err error, setting string) string {
	const there = "run holdmail doctor on the relay's machine"
	r := Route{Setting: setting, Relay: "the relay", Certificate: "the certificate file of the server at that address", Connect: "check " + setting}
	c := r.Explain(err)
	if c.Why == terminal.Line(err.Error()) {
		return c.Do + ", and " + there
	}
	return c.Why + ": " + c.Do + "; also " + there
}

// Redirect says what to do if something other than the relay answers.
func (r Route) Redirect() string {
	return "make that address lead to " + r.Relay + ", or correct " + r.Setting
}

// Explain returns the cause of the error of a call to a relay.
func (r Route) Explain(err error) Cause {
	if answer, ok := errors.AsType[answerError](err); ok {
		return r.explainAnswer(answer.Answer())
	}
	if refused, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		c := r.explainCertificate(refused)
		c.OfCertificate = true
		return c
	}
	op, _ := errors.AsType[*net.OpError](err)
	name, unknown := errors.AsType[*net.DNSError](err)
	_, notTLS := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case r.Kind == status.Onion:
		return Cause{Why: "the call through Tor has failed: " + terminal.Line(err.Error()), Do: r.Connect}
	case op != nil && op.Op == "proxyconnect":
		return Cause{Why: "this machine's outgoing proxy cannot be reached", Do: "start that proxy, or correct the setting that names it", Unconnected: true}
	case unknown:
		return r.explainName(name)
	case IsDialError(err):
		return Cause{Why: whyUnconnected(op), Do: r.Connect, Unconnected: r.Kind != status.UnixSocket}
	case errors.Is(err, http.ErrSchemeMismatch), notTLS:
		return Cause{Why: "that port does not speak HTTPS", Do: "serve HTTPS there, or correct the port or the scheme (http://) in " + r.Setting}
	case op != nil && op.Op == "remote error":
		return Cause{Why: "the server ends the TLS handshake (" + op.Err.Error() + ")", OfCertificate: true,
			Do: "see its log: it may have no certificate for that name, or demand one from clients"}
	case isTimeout(err):
		return Cause{Why: "there is no answer in time", Do: "the server may hang, or packets are lost on the way: " + r.Connect}
	case errors.Is(err, io.EOF), neterr.IsReset(err):
		return Cause{Why: "the server closes the connection without an answer",
			Do: "it may not know that name, expect another protocol, or have nothing behind it: " + r.Redirect()}
	}
	return Cause{Why: terminal.Line(err.Error()), Do: r.Connect}
}

func IsDialError(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}

func isTimeout(err error) bool {
	failed, ok := errors.AsType[net.Error](err)
	return ok && failed.Timeout() || errors.Is(err, idle.ErrTimeout)
}

func whyUnconnected(err *net.OpError) string {
	switch {
	case neterr.IsRefused(err):
		return "connection refused, so no program listens there, or a firewall rejects it"
	case err.Timeout():
		return "connecting has timed out, so no machine has that address, or a router or a firewall drops the packets"
	}
	return "no connection can be made (" + terminal.Line(err.Err.Error()) + ")"
}

func (r Route) explainName(err *net.DNSError) Cause {
	name := terminal.Line(err.Name)
	switch {
	case !err.IsNotFound:
		return Cause{Why: "looking up " + name + " has failed (" + terminal.Line(err.Err) + ")", Unconnected: true,
			Do: "check this machine's network and name server, and the name in " + r.Setting}
	case status.KindOf("//"+name) == status.Domain:
		return Cause{Why: "this machine finds no address for " + name,
			Do: "create a DNS record that points the domain to the relay's public address, or correct " + r.Setting}
	}
	return Cause{Why: "this machine finds no address for " + name, Unconnected: true,
		Do: "correct the name in " + r.Setting + ", or use the relay's IP address there"}
}

// answerError is the error of a call that a server has answered.
type answerError interface {
	error
	// Answer returns the response, and the start of its body.
	Answer() (*http.Response, []byte)
}

// StatusOf returns the HTTP status in an error, or 0.
func StatusOf(err error) int {
	answer, ok := errors.AsType[answerError](err)
	if !ok {
		return 0
	}
	res, _ := answer.Answer()
	return res.StatusCode
}

const noLogin = "turn the login off for the relay's paths, because senders and wallets have no password for it"

// explainAnswer explains an answer that is not the expected one.
func (r Route) explainAnswer(res *http.Response, body []byte) Cause {
	code := res.StatusCode
	said := fmt.Sprint("the server there has answered ", code)
	switch {
	case code == http.StatusUnauthorized:
		return Cause{Why: said + ", and asks for a password", Do: "if that is the proxy of the relay, " + noLogin + "; otherwise " + r.Redirect()}
	case code == http.StatusProxyAuthRequired:
		return Cause{Why: "a proxy has answered 407, and asks for a password",
			Do: "if this machine calls through a proxy, put its password into HTTP_PROXY; otherwise " + noLogin}
	case code == http.StatusForbidden:
		return Cause{Why: said + ", and denies access", Do: "look for a rule that demands a login or blocks this client, in the server or a service in front of it; otherwise " + r.Redirect()}
	case code/100 == 3:
		return r.explainRedirect(res)
	case code == http.StatusBadRequest && (bytes.Contains(body, []byte("HTTP request to an HTTPS server")) || bytes.Contains(body, []byte("sent to HTTPS port"))):
		return Cause{Why: "that port speaks HTTPS", Do: "begin " + r.Setting + " with https://; if it does already, make the proxy call " + r.Relay + " with HTTPS"}
	case code == http.StatusNotFound:
		return Cause{Why: said + ", and does not know the path", Do: "it is another program, or a proxy that drops or changes the path: " + r.Redirect()}
	case code == http.StatusBadGateway:
		return Cause{Why: said + ", as a proxy does that gets no valid answer itself", Do: "see its log, and check that it can pass requests on to " + r.Relay}
	case code == http.StatusGatewayTimeout:
		return Cause{Why: said + ", as a proxy does that waits in vain", Do: "see its log, and check that it can pass requests on to " + r.Relay + ", and that no firewall drops them"}
	case code == http.StatusOK:
		return Cause{Why: "the answer does not come from a relay", Do: "it may be the page of another program, or a login page: " + r.Redirect()}
	}
	return Cause{Why: said, Do: "see the log of that server, and check that it passes requests on to " + r.Relay}
}

func (r Route) explainRedirect(res *http.Response) Cause {
	to, err := res.Location()
	if err != nil {
		return Cause{Why: fmt.Sprint("the server there has answered ", res.StatusCode), Do: r.Redirect()}
	}
	// The query of a login page may have a token.
	why := "the server there redirects to " + terminal.Line(to.Scheme+"://"+to.Host+to.EscapedPath())
	switch from := res.Request.URL; {
	case to.Path != from.Path:
		return Cause{Why: why, Do: "if that is a login page, " + noLogin + "; otherwise " + r.Redirect()}
	case from.Scheme == "http" && to.Scheme == "https" && to.Hostname() == from.Hostname():
		return Cause{Why: why, Do: "begin " + r.Setting + " with https://"}
	}
	return Cause{Why: why, Do: "not every client follows a redirect: " + r.Redirect()}
}

// explainCertificate explains why this machine does not accept the certificates that a server has sent.
func (r Route) explainCertificate(err *tls.CertificateVerificationError) Cause {
	sent := err.UnverifiedCertificates
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired && len(sent) > 0 {
		return r.explainDates(invalid.Cert, sent[0])
	}
	if other, ok := errors.AsType[x509.HostnameError](err); ok {
		return Cause{
			Why: "the certificate there is for " + namesOf(other.Certificate) + ", not for " + terminal.Line(other.Host),
			Do:  r.replace("a certificate for that name") + "; if another server answers there, " + r.Redirect(),
		}
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok && len(sent) > 0 {
		return r.explainAuthority(sent)
	}
	return Cause{Why: terminal.Line(err.Error()), Do: r.replace("a certificate that clients accept")}
}

// replace says how the server gets another certificate.
func (r Route) replace(wanted string) string {
	if r.ACME {
		return "check that HOLDMAIL_ACME_DOMAIN has that name, and that no proxy answers with a certificate of its own"
	}
	return "put " + wanted + " into " + r.Certificate
}

func (r Route) explainDates(c, leaf *x509.Certificate) Cause {
	which := "the certificate there"
	if !c.Equal(leaf) {
		which = "a certificate in the chain there"
	}
	now := time.Now()
	clock := "check this machine's clock, which says " + now.Format(time.DateOnly)
	if now.Before(c.NotBefore) {
		return Cause{Why: which + " is not valid before " + c.NotBefore.Format(Minute), Do: clock + ", and the clock of the machine that created the certificate"}
	}
	return Cause{Why: which + " expired on " + c.NotAfter.Format(time.DateOnly), Do: r.replace("a renewed certificate") + ", or " + clock}
}

// explainAuthority explains certificates that lead to no authority that this machine trusts.
func (r Route) explainAuthority(sent []*x509.Certificate) Cause {
	const own = "if the authority is your own, name it in " + trustedCertificates + " here and for all clients"
	top := topOf(sent)
	issuer := fmt.Sprintf("%+.64q", top.Issuer.String())
	complete := "put the full chain, with the intermediate certificates, into " + r.Certificate + " (fullchain.pem, not cert.pem)"
	switch {
	case top == sent[0] && isSelfSigned(top):
		return Cause{Why: "the certificate there is self-signed, and this machine does not trust it",
			Do: r.replace("a certificate of a public authority") + ", or name this one in " + trustedCertificates + " here and for all clients"}
	case r.ACME:
		return Cause{Why: "this machine does not trust the issuer of the certificate there, " + issuer,
			Do: "check that HOLDMAIL_ACME_DIRECTORY is not a test server, and that no proxy answers with a certificate of its own; " + own}
	case top == sent[0]:
		return Cause{Why: "the certificate there comes without its chain, and this machine does not know its issuer, " + issuer, Do: complete + "; " + own}
	case isSelfSigned(top):
		return Cause{Why: "this machine does not trust the authority of the certificate there, " + issuer,
			Do: r.replace("a certificate of a public authority") + "; " + own}
	}
	return Cause{Why: "the chain of the certificate there ends at an issuer that this machine does not know, " + issuer,
		Do: "that is a test authority, or an intermediate is missing in " + r.Certificate + ", or this machine's list of authorities is old; " + own}
}

// topOf follows the issuers from the first certificate, and returns the last one that was sent.
func topOf(sent []*x509.Certificate) *x509.Certificate {
	top := sent[0]
	for range sent { // certificates may name each other as issuers
		i := slices.IndexFunc(sent, func(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, top.RawIssuer) })
		if i < 0 || isSelfSigned(top) {
			break
		}
		top = sent[i]
	}
	return top
}

func isSelfSigned(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, c.RawIssuer) }

// namesOf returns the first names that a certificate is for.
func namesOf(c *x509.Certificate) string {
	names := slices.Clone(c.DNSNames)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	if len(names) == 0 {
		return "no name (it lacks a subjectAltName)"
	}
	if len(names) > 3 {
		names = append(names[:3], "others")
	}
	return terminal.Line(strings.Join(names, ", "))
}
