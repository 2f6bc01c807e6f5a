//go:build slow

package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strconv"
	"strings"
	"testing"
)

// curlTransport makes each call with curl, on the client's machine. Of the answer's headers it keeps the type.
type curlTransport struct {
	entrance *entrance
	args     []string
}

func newCurlTransport(t testing.TB, e *entrance) http.RoundTripper {
	args := []string{program(t, "curl"), "--silent", "--show-error", "--cacert", e.ca.File, "--noproxy", "",
		"--write-out", "\n%{http_code} %{http_version} %{content_type}"}
	if !e.http2 {
		args = append(args, "--http1.1")
	}
	if e.socks != "" {
		args = append(args, "--socks5-hostname", e.socks)
	}
	if e.chunksGet != 0 { // what fails on chunks fails on the header Expect too
		args = append(args, "--header", "Expect:")
	}
	return curlTransport{e, args}
}

// RoundTrip implements http.RoundTripper.
func (c curlTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	args := append(append([]string{}, c.entrance.onClient...), c.args...)
	args = append(args, "--request", r.Method, r.URL.String())
	for name := range r.Header {
		args = append(args, "--header", name+": "+r.Header.Get(name))
	}
	switch {
	case r.ContentLength < 0:
		args = append(args, "--upload-file", "-")
	case r.ContentLength > 0:
		args = append(args, "--data-binary", "@-")
	}
	var complaint strings.Builder
	cmd := exec.CommandContext(r.Context(), args[0], args[1:]...)
	cmd.Env, cmd.Stdin, cmd.Stderr = []string{}, r.Body, &complaint
	out, err := cmd.Output()
	// curl 7.88 stops an upload at a refusal, and under load it may then miss the text, but not the status.
	const partial = 18
	if err != nil && (cmd.ProcessState.ExitCode() != partial || !bytes.Contains(out, []byte("\n413 "))) {
		return nil, fmt.Errorf("%w: %s", err, &complaint)
	}
	end := bytes.LastIndexByte(out, '\n')
	facts := strings.SplitN(string(out[end+1:]), " ", 3)
	status, err := strconv.Atoi(facts[0])
	return &http.Response{
		StatusCode: status, ProtoMajor: int(facts[1][0] - '0'), Header: http.Header{"Content-Type": {facts[2]}},
		Body: io.NopCloser(bytes.NewReader(out[:end])),
	}, err
}
