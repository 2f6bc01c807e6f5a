package control

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"

	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
)

// Directory has the DIDs of OpenPayload.
type Directory interface {
	// Lines yields a line for each DID.
	Lines(context.Context) iter.Seq2[string, error]
	// Remove removes a DID with all that is kept for it.
	Remove(ctx context.Context, did string) error
	// NewToken returns a token for live receive, which replaces the last one of the DID.
	NewToken(ctx context.Context, did string) (string, error)
}

// with returns a handler for a call that needs a part of OpenPayload. An error of answer is for the operator.
func with[Part comparable](part Part, answer func(Part, http.ResponseWriter, *http.Request) error) http.HandlerFunc {
	return forOwner(func(w http.ResponseWriter, r *http.Request) {
		err := errors.New("OpenPayload is off: set HOLDMAIL_OPENPAYLOAD to on")
		if off := *new(Part); part != off {
			err = answer(part, w, r)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
}

func answerDIDs(d Directory, w http.ResponseWriter, r *http.Request) error {
	return writeLines(w, d.Lines(r.Context()))
}

// writeLines writes all lines, or nothing after an error.
func writeLines(w io.Writer, lines iter.Seq2[string, error]) error {
	var all bytes.Buffer
	for line, err := range lines {
		if err != nil {
			return err
		}
		all.WriteString(line + "\n")
	}
	_, _ = all.WriteTo(w) // fails if the client has gone
	return nil
}

func answerRemoval(d Directory, _ http.ResponseWriter, r *http.Request) error {
	return d.Remove(r.Context(), r.FormValue("did"))
}

func answerToken(d Directory, w http.ResponseWriter, r *http.Request) error {
	token, err := d.NewToken(r.Context(), r.FormValue("did"))
	if err == nil {
		fmt.Fprintln(w, token)
	}
	return err
}

// DIDs returns a line for each OpenPayload DID of the relay at a socket. It and the following functions return the same
// errors as Status, and the reason if the relay refuses.
func DIDs(ctx context.Context, socket string) (string, error) {
	return askText(ctx, socket, http.MethodGet, didsPath)
}

// RemoveDID makes the relay at a socket remove an OpenPayload DID.
func RemoveDID(ctx context.Context, socket, did string) error {
	_, err := askText(ctx, socket, http.MethodDelete, didsPath+"?did="+url.QueryEscape(did))
	return err
}

// NewToken returns a line with a new token for live receive.
func NewToken(ctx context.Context, socket, did string) (string, error) {
	return askText(ctx, socket, http.MethodPost, tokenPath+"?did="+url.QueryEscape(did))
}

func askText(ctx context.Context, socket, method, path string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, localserver.AnswerTimeout)
	defer cancel()
	answer, err := ask(ctx, socket, method, path)
	if err != nil {
		return "", err
	}
	defer answer.Close()
	text, err := io.ReadAll(answer)
	return string(text), err
}
