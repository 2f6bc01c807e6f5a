package payloads

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"io"
	"net/http"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
)

const (
	maxRequest = 32 << 10 // bytes of a call to the directory
	maxDepth   = 16
	// tokenMemory is what a decoded token may take besides its text, in bytes: "{}" becomes a whole struct.
	tokenMemory = 64
)

// decode reads a JSON body of at most limit bytes. It refuses unknown members, which no signature would cover.
func decode[T any](r *http.Request, limit int64) (v T, err error) {
	body, err := api.Body(r, limit)
	if err != nil {
		return v, err
	}
	tokens, err := countTokens(body)
	if err != nil {
		return v, err
	}
	if err := request.Of(r).Memory.Reserve(3*int64(len(body)) + tokens*tokenMemory); err != nil {
		return v, err
	}
	if json.Unmarshal(body, &v, json.RejectUnknownMembers(true)) != nil {
		return v, openpayload.InvalidRequest.Errorf("a member of the request is unknown, is there twice, or has the wrong type")
	}
	return v, nil
}

// countTokens also limits the depth, because decoding needs stack for each level.
func countTokens(text []byte) (n int64, err error) {
	for in := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true)); ; n++ {
		switch _, err := in.ReadToken(); {
		case err == io.EOF && n > 0:
			return n, nil
		case err != nil || in.StackDepth() > maxDepth:
			return 0, openpayload.InvalidJSON.Errorf("the body is not JSON with at most %d levels", maxDepth)
		}
	}
}
