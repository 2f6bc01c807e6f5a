package node

import (
	"compress/gzip"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
)

const (
	maxReason  = 1 << 10         // bytes that are read
	reasonWait = 2 * time.Second // for them; the wallet's 502 waits too
)

// identifier matches a DID, also an escaped one, and what is long enough to be a CID, a key or a part of an envelope.
var identifier = lazy.Regexp(`(?i)did[:%\\&][^\s"']+|[a-z0-9_-]{32,}`)

// reasonOf returns the text of a failed answer as one short line for the log, or nil if it has none. The call was
// about the DID asked, which may be "".
func reasonOf(answer *http.Response, asked string) error {
	stalled := time.AfterFunc(reasonWait, func() { _ = answer.Body.Close() })
	defer stalled.Stop()
	text, _ := io.ReadAll(io.LimitReader(plainBody(answer), maxReason)) // a part of the text helps too
	if line := withoutDIDs(string(text), asked); line != "" {
		return errors.New(terminal.Line(line))
	}
	return nil
}

// plainBody returns the start of a body without its compression, or nothing if that is unknown.
func plainBody(answer *http.Response) io.Reader {
	if answer.Header.Get("Content-Encoding") == "" {
		return answer.Body
	}
	plain, err := gzip.NewReader(io.LimitReader(answer.Body, maxReason))
	if err != nil {
		return http.NoBody
	}
	return plain
}

// withoutDIDs replaces the DIDs in a text, and the words with a part of the DID asked, such as the host of a did:web.
func withoutDIDs(text, asked string) string {
	const hidden = "[hidden]"
	parts := strings.FieldsFunc(strings.ToLower(asked), func(c rune) bool { return c == ':' || c == '%' })
	parts = parts[min(len(parts), 2):] // after "did" and the method
	words := strings.Fields(identifier().ReplaceAllString(text, hidden))
	for i, word := range words {
		word = strings.ToLower(word)
		if slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(word, part) }) {
			words[i] = hidden
		}
	}
	return strings.Join(words, " ")
}
