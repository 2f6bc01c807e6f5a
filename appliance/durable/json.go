package durable

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// ReadJSON is like ReadText, and also returns the errors of CheckJSON.
func ReadJSON(r io.Reader, maxBytes int64) ([]byte, error) {
	text, err := ReadText(r, maxBytes)
	if err != nil {
		return nil, err
	}
	if err := CheckJSON([]byte(text)); err != nil {
		return nil, fmt.Errorf("want JSON: %w", err)
	}
	return []byte(text), nil
}

// CheckJSON returns an error with the line and the cause unless a decoded text is JSON. The error omits the text, because
// it may have a key.
func CheckJSON(text []byte) error {
	wrong, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage)))
	if !ok {
		return nil
	}
	cause := "the syntax is wrong"
	switch {
	case strings.Contains(wrong.Error(), "exceeded max depth"):
		cause = "it is nested too deeply"
	case strings.Contains(wrong.Error(), "unexpected end"):
		cause = "it is not complete"
	}
	before := text[:min(max(wrong.Offset-1, 0), int64(len(text)))]
	return fmt.Errorf("line %d: %s", 1+bytes.Count(before, []byte("\n")), cause)
}
