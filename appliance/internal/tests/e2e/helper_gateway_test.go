package e2e

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

// startGateway starts a gateway of an Archon node and returns its URL. Like the reference's
// (services/drawbridge of archetech/archon, 2026) it passes calls below /didcomm on to a relay,
// without that prefix, and all others to the node. It reads each request and answer whole, and
// passes on the client's headers, except those that describe the connection.
func startGateway(t testing.TB, node, relay, public string) string {
	t.Helper()
	g := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch r.URL.Path {
		case "/api/v1/capabilities":
			io.WriteString(w, `{"didcomm":true,"lightning":false,"names":false,"cashu":false}`)
			return
		case "/api/v1/didcomm-endpoint":
			io.WriteString(w, `{"endpoint":"`+public+`/didcomm"}`)
			return
		}
		target := node + r.RequestURI
		if path, ok := strings.CutPrefix(r.RequestURI, "/didcomm"); ok {
			target = relay + path
		}
		if err := passOn(w, r, target); err != nil {
			http.Error(w, `{"error":"Upstream didcomm error"}`, http.StatusBadGateway)
		}
	}))
	t.Cleanup(g.Close)
	return g.URL
}

func passOn(w http.ResponseWriter, r *http.Request, target string) error {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	out, err := http.NewRequestWithContext(r.Context(), r.Method, target, strings.NewReader(string(body)))
	if err != nil {
		return err
	}
	out.Header = r.Header.Clone()
	for _, name := range []string{"Content-Length", "Accept-Encoding", "Expect", "Connection"} {
		out.Header.Del(name)
	}
	resp, err := http.DefaultClient.Do(out)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	for name, values := range resp.Header {
		if !slices.Contains([]string{"Content-Length", "Transfer-Encoding", "Connection"}, name) {
			w.Header()[name] = values
		}
	}
	w.WriteHeader(resp.StatusCode)
	_, err = w.Write(answer)
	return err
}
