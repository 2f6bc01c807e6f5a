package control

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
)

const (
	dismissedPath = "/dismissed" // with PUT, replaces what the operator has dismissed
	maxDismissed  = 128 << 10    // size limit of that request, in bytes
)

// answerDismissed answers with the reason why the dismissals are not saved, or with nothing.
func (s *Server) answerDismissed(w http.ResponseWriter, r *http.Request) {
	var all map[string]time.Time
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxDismissed)).Decode(&all); err != nil {
		http.Error(w, "reading the dismissals: "+err.Error(), http.StatusServiceUnavailable)
		return
	}
	if err := s.options.Dismiss(all); err != nil {
		fmt.Fprint(w, err)
	}
}

// Dismiss replaces the Dismissed in the status of the relay at a socket. If the relay keeps them in memory only, unsaved
// says why. It returns the same errors as Status, and the reason if the relay refuses.
func Dismiss(ctx context.Context, socket string, all map[string]time.Time) (unsaved string, err error) {
	body, err := json.Marshal(all)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, localserver.AnswerTimeout)
	defer cancel()
	answer, err := localserver.Ask(ctx, "the relay", socket, http.MethodPut, dismissedPath, bytes.NewReader(body))
	if err != nil {
		return "", err
	}
	defer answer.Close()
	reason, err := io.ReadAll(io.LimitReader(answer, maxAnswer))
	return string(reason), err
}
