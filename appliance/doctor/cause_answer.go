package doctor

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"

	"github.com/holdmail/holdmail/appliance/terminal"
)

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
