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
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/status"
)

// cause explains why a call to a relay has failed. why states only what the error proves, and do names every cause that
// fits it.
type cause struct {
	why, do       string
	more          string // ends the advice if the failure is a problem
	unconnected   bool   // there was no connection, which may be so from this machine only
	ofCertificate bool   // the server has no certificate that this machine accepts
}

// route is what the caller knows about the way to a relay, in words for advice.
type route struct {
	kind        status.AddressKind // "" if it is not known
	setting     string             // the setting that has the address
	relay       string             // where requests must arrive
	certificate string             // where the server's certificate is kept
	acme        bool               // the relay orders its certificates itself
	connect     string             // what to do if there is no connection
}

// callAdvice says what to do about the error of a home computer's call to its relay. setting has the relay's address.
func callAdvice(err error, setting string) string {
	const there = "run holdmail doctor on the relay's machine"
	r := route{setting: setting, relay: "the relay", certificate: "the certificate file of the server at that address", connect: "check " + setting}
	c := r.explain(err)
	if c.why == terminal.Line(err.Error()) {
		return c.do + ", and " + there
	}
	return c.why + ": " + c.do + "; also " + there
}

// redirect says what to do if something other than the relay answers.
func (r route) redirect() string {
	return "make that address lead to " + r.relay + ", or correct " + r.setting
}

// explain returns the cause of the error of a call to a relay.
func (r route) explain(err error) cause {
	if answer, ok := errors.AsType[answerError](err); ok {
		return r.explainAnswer(answer.Answer())
	}
	if refused, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		c := r.explainCertificate(refused)
		c.ofCertificate = true
		return c
	}
	op, _ := errors.AsType[*net.OpError](err)
	name, unknown := errors.AsType[*net.DNSError](err)
	_, notTLS := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case r.kind == status.Onion:
		return cause{why: "the call through Tor has failed: " + terminal.Line(err.Error()), do: r.connect}
	case op != nil && op.Op == "proxyconnect":
		return cause{why: "this machine's outgoing proxy cannot be reached", do: "start that proxy, or correct the setting that names it", unconnected: true}
	case unknown:
		return r.explainName(name)
	case isDialError(err):
		return cause{why: whyUnconnected(op), do: r.connect, unconnected: r.kind != status.UnixSocket}
	case errors.Is(err, http.ErrSchemeMismatch), notTLS:
		return cause{why: "that port does not speak HTTPS", do: "serve HTTPS there, or correct the port or the scheme (http://) in " + r.setting}
	case op != nil && op.Op == "remote error":
		return cause{why: "the server ends the TLS handshake (" + op.Err.Error() + ")", ofCertificate: true,
			do: "see its log: it may have no certificate for that name, or demand one from clients"}
	case isTimeout(err):
		return cause{why: "there is no answer in time", do: "the server may hang, or packets are lost on the way: " + r.connect}
	case errors.Is(err, io.EOF), outgoing.IsReset(err):
		return cause{why: "the server closes the connection without an answer",
			do: "it may not know that name, expect another protocol, or have nothing behind it: " + r.redirect()}
	}
	return cause{why: terminal.Line(err.Error()), do: r.connect}
}

func isDialError(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}

func isTimeout(err error) bool {
	failed, ok := errors.AsType[net.Error](err)
	return ok && failed.Timeout() || errors.Is(err, idle.ErrTimeout)
}

func whyUnconnected(err *net.OpError) string {
	switch {
	case outgoing.IsRefused(err):
		return "connection refused, so no program listens there, or a firewall rejects it"
	case err.Timeout():
		return "connecting has timed out, so no machine has that address, or a router or a firewall drops the packets"
	}
	return "no connection can be made (" + terminal.Line(err.Err.Error()) + ")"
}

func (r route) explainName(err *net.DNSError) cause {
	name := terminal.Line(err.Name)
	switch {
	case !err.IsNotFound:
		return cause{why: "looking up " + name + " has failed (" + terminal.Line(err.Err) + ")", unconnected: true,
			do: "check this machine's network and name server, and the name in " + r.setting}
	case status.KindOf("//"+name) == status.Domain:
		return cause{why: "this machine finds no address for " + name,
			do: "create a DNS record that points the domain to the relay's public address, or correct " + r.setting}
	}
	return cause{why: "this machine finds no address for " + name, unconnected: true,
		do: "correct the name in " + r.setting + ", or use the relay's IP address there"}
}

// answerError is the error of a call that a server has answered.
type answerError interface {
	error
	// Answer returns the response, and the start of its body.
	Answer() (*http.Response, []byte)
}

// statusOf returns the HTTP status in an error, or 0.
func statusOf(err error) int {
	answer, ok := errors.AsType[answerError](err)
	if !ok {
		return 0
	}
	res, _ := answer.Answer()
	return res.StatusCode
}

const noLogin = "turn the login off for the relay's paths, because senders and wallets have no password for it"

// explainAnswer explains an answer that is not the expected one.
func (r route) explainAnswer(res *http.Response, body []byte) cause {
	code := res.StatusCode
	said := fmt.Sprint("the server there has answered ", code)
	switch {
	case code == http.StatusUnauthorized:
		return cause{why: said + ", and asks for a password", do: "if that is the proxy of the relay, " + noLogin + "; otherwise " + r.redirect()}
	case code == http.StatusProxyAuthRequired:
		return cause{why: "a proxy has answered 407, and asks for a password",
			do: "if this machine calls through a proxy, put its password into HTTP_PROXY; otherwise " + noLogin}
	case code == http.StatusForbidden:
		return cause{why: said + ", and denies access", do: "look for a rule that demands a login or blocks this client, in the server or a service in front of it; otherwise " + r.redirect()}
	case code/100 == 3:
		return r.explainRedirect(res)
	case code == http.StatusBadRequest && (bytes.Contains(body, []byte("HTTP request to an HTTPS server")) || bytes.Contains(body, []byte("sent to HTTPS port"))):
		return cause{why: "that port speaks HTTPS", do: "begin " + r.setting + " with https://; if it does already, make the proxy call " + r.relay + " with HTTPS"}
	case code == http.StatusNotFound:
		return cause{why: said + ", and does not know the path", do: "it is another program, or a proxy that drops or changes the path: " + r.redirect()}
	case code == http.StatusBadGateway:
		return cause{why: said + ", as a proxy does that gets no valid answer itself", do: "see its log, and check that it can pass requests on to " + r.relay}
	case code == http.StatusGatewayTimeout:
		return cause{why: said + ", as a proxy does that waits in vain", do: "see its log, and check that it can pass requests on to " + r.relay + ", and that no firewall drops them"}
	case code == http.StatusOK:
		return cause{why: "the answer does not come from a relay", do: "it may be the page of another program, or a login page: " + r.redirect()}
	}
	return cause{why: said, do: "see the log of that server, and check that it passes requests on to " + r.relay}
}

func (r route) explainRedirect(res *http.Response) cause {
	to, err := res.Location()
	if err != nil {
		return cause{why: fmt.Sprint("the server there has answered ", res.StatusCode), do: r.redirect()}
	}
	// The query of a login page may have a token.
	why := "the server there redirects to " + terminal.Line(to.Scheme+"://"+to.Host+to.EscapedPath())
	switch from := res.Request.URL; {
	case to.Path != from.Path:
		return cause{why: why, do: "if that is a login page, " + noLogin + "; otherwise " + r.redirect()}
	case from.Scheme == "http" && to.Scheme == "https" && to.Hostname() == from.Hostname():
		return cause{why: why, do: "begin " + r.setting + " with https://"}
	}
	return cause{why: why, do: "not every client follows a redirect: " + r.redirect()}
}

// explainCertificate explains why this machine does not accept the certificates that a server has sent.
func (r route) explainCertificate(err *tls.CertificateVerificationError) cause {
	sent := err.UnverifiedCertificates
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired && len(sent) > 0 {
		return r.explainDates(invalid.Cert, sent[0])
	}
	if other, ok := errors.AsType[x509.HostnameError](err); ok {
		return cause{
			why: "the certificate there is for " + namesOf(other.Certificate) + ", not for " + terminal.Line(other.Host),
			do:  r.replace("a certificate for that name") + "; if another server answers there, " + r.redirect(),
		}
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok && len(sent) > 0 {
		return r.explainAuthority(sent)
	}
	return cause{why: terminal.Line(err.Error()), do: r.replace("a certificate that clients accept")}
}

// replace says how the server gets another certificate.
func (r route) replace(wanted string) string {
	if r.acme {
		return "check that HOLDMAIL_ACME_DOMAIN has that name, and that no proxy answers with a certificate of its own"
	}
	return "put " + wanted + " into " + r.certificate
}

func (r route) explainDates(c, leaf *x509.Certificate) cause {
	which := "the certificate there"
	if !c.Equal(leaf) {
		which = "a certificate in the chain there"
	}
	now := time.Now()
	clock := "check this machine's clock, which says " + now.Format(time.DateOnly)
	if now.Before(c.NotBefore) {
		return cause{why: which + " is not valid before " + c.NotBefore.Format(minute), do: clock + ", and the clock of the machine that created the certificate"}
	}
	return cause{why: which + " expired on " + c.NotAfter.Format(time.DateOnly), do: r.replace("a renewed certificate") + ", or " + clock}
}

// explainAuthority explains certificates that lead to no authority that this machine trusts.
func (r route) explainAuthority(sent []*x509.Certificate) cause {
	const own = "if the authority is your own, name it in " + trustedCertificates + " here and for all clients"
	top := topOf(sent)
	issuer := fmt.Sprintf("%+.64q", top.Issuer.String())
	complete := "put the full chain, with the intermediate certificates, into " + r.certificate + " (fullchain.pem, not cert.pem)"
	switch {
	case top == sent[0] && isSelfSigned(top):
		return cause{why: "the certificate there is self-signed, and this machine does not trust it",
			do: r.replace("a certificate of a public authority") + ", or name this one in " + trustedCertificates + " here and for all clients"}
	case r.acme:
		return cause{why: "this machine does not trust the issuer of the certificate there, " + issuer,
			do: "check that HOLDMAIL_ACME_DIRECTORY is not a test server, and that no proxy answers with a certificate of its own; " + own}
	case top == sent[0]:
		return cause{why: "the certificate there comes without its chain, and this machine does not know its issuer, " + issuer, do: complete + "; " + own}
	case isSelfSigned(top):
		return cause{why: "this machine does not trust the authority of the certificate there, " + issuer,
			do: r.replace("a certificate of a public authority") + "; " + own}
	}
	return cause{why: "the chain of the certificate there ends at an issuer that this machine does not know, " + issuer,
		do: "that is a test authority, or an intermediate is missing in " + r.certificate + ", or this machine's list of authorities is old; " + own}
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
