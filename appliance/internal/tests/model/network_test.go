package model

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
)

// link is the state of the way to a host.
type link int

const (
	up link = iota
	down
	losesAnswers
	badGateway // a proxy answers in its place
)

// network has the hosts of a world. It is safe for concurrent use.
type network struct {
	hosts map[string]http.Handler

	mu    sync.Mutex // guards links
	links map[string]link
}

func (n *network) set(host string, l link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.links[host] = l
}

// call makes a request, which is a GET if it has no body. The answer is nil if there is none.
func (n *network) call(host, path string, header http.Header, body []byte) *httptest.ResponseRecorder {
	n.mu.Lock()
	l := n.links[host]
	n.mu.Unlock()
	if l == down {
		return nil
	}
	r := httptest.NewRequest(http.MethodPost, "https://"+host+path, bytes.NewReader(body))
	if len(body) == 0 {
		r.Method = http.MethodGet
	}
	r.Header.Set("Content-Type", "application/json")
	maps.Copy(r.Header, header)
	answer := httptest.NewRecorder()
	if l == badGateway {
		answer.WriteHeader(http.StatusBadGateway)
		return answer
	}
	if n.hosts[host].ServeHTTP(answer, r); l == losesAnswers {
		return nil
	}
	return answer
}

func accepted(answer *httptest.ResponseRecorder) bool { return answer != nil && answer.Code/100 == 2 }

// courier takes the place of safehttp.Courier.
type courier struct{ world *world }

func (c courier) Send(_ context.Context, to safehttp.Endpoint, m safehttp.Message) (err error) {
	for _, target := range m.Targets {
		body, header := m.Body, m.Header()
		if m.Stream != nil {
			if body, err = io.ReadAll(m.Stream()); err != nil {
				return err
			}
		}
		answer := c.world.call(to.Host, to.Path+target.Path, header, body)
		switch {
		case answer == nil:
			return &safehttp.Failure{Party: safehttp.Host, Message: "no answer"}
		case accepted(answer):
			return target.Accept(answer.Code, answer.Body.Bytes())
		}
		err = &safehttp.Failure{Party: safehttp.Relay, Status: answer.Code, ByRelay: verdict.IsByRelay(answer.Code, answer.Body.Bytes()), Message: fmt.Sprint("the endpoint answered ", answer.Code)}
		if answer.Code != http.StatusNotFound {
			break
		}
	}
	return err
}
