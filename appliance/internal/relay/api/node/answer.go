package node

import (
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
)

// maxAnswer is the maximum size of an answer's body, in bytes.
const maxAnswer = 64 << 20

// checkAnswer returns an error unless the answer is one for the wallet, which has status 2xx or 4xx
// and is not too long. The text of a 5xx may describe the node's network, so only the log gets it. A
// redirect would lead the wallet away from this relay. The call was about the DID asked, which may be "".
func checkAnswer(answer *http.Response, asked string) error {
	e := &api.Error{Status: http.StatusBadGateway}
	switch {
	case answer.StatusCode/100 == 3:
		e.Message = "the node redirects, and redirects are not followed"
		e.Cause = fmt.Errorf("it redirects to %s", origin(answer))
	case answer.StatusCode/100 != 2 && answer.StatusCode/100 != 4:
		e.Message = fmt.Sprintf("the node answered %d", answer.StatusCode)
		e.Cause = reasonOf(answer, asked)
	case answer.ContentLength > maxAnswer && answer.Request.Method != http.MethodHead:
		return tooLong()
	default:
		return nil
	}
	return e
}

// origin returns the scheme and host to which answer redirects, which the owner may want to set
// as the node's URL. The path is left out, since it may contain a DID.
func origin(answer *http.Response) string {
	to, err := answer.Location()
	if err != nil {
		return "an invalid URL"
	}
	return (&url.URL{Scheme: to.Scheme, Host: to.Host}).String()
}

func tooLong() error {
	return &api.Error{Status: http.StatusBadGateway, Message: fmt.Sprintf("the node's answer is over the limit of %d bytes", maxAnswer)}
}

// limitedReader reads the body of an answer. It fails after left bytes, and stores its error in
// failure.
type limitedReader struct {
	io.Reader
	left    int64
	failure *error
}

// Read reads the next bytes.
func (r *limitedReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.left -= int64(n)
	if r.left < 0 {
		err = tooLong()
	}
	if err != nil && err != io.EOF {
		*r.failure = err
	}
	return n, err
}

// response writes the node's answer to a client. Of the node's headers it uses those that
// describe the body. The others are the relay's own, such as those for CORS.
type response struct {
	http.ResponseWriter
	fromNode http.Header
}

// Header returns the headers of the node. They include its trailers, which are not sent.
func (w *response) Header() http.Header { return w.fromNode }

// WriteHeader sends the status and the headers. It ignores informational statuses.
func (w *response) WriteHeader(status int) {
	if status < http.StatusOK {
		return
	}
	h := w.ResponseWriter.Header()
	for _, name := range []string{"Content-Disposition", "Content-Encoding", "Content-Length", "Content-Type", "Retry-After"} {
		if value := w.fromNode.Get(name); value != "" {
			h.Set(name, value)
		}
	}
	// Anyone can store a web page on a node. Opened through this relay, it must not run scripts
	// that belong to the relay's origin.
	h.Set("Content-Security-Policy", "sandbox")
	h.Set("X-Content-Type-Options", "nosniff")
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap lets http.ResponseController reach the original writer.
func (w *response) Unwrap() http.ResponseWriter { return w.ResponseWriter }
