package control

import (
	"context"
	"encoding/json"
	"net/http"
)

const waitingPath = "/waiting"

// WaitingBytes returns how much waits for each listed owner of the relay at a socket. It leaves out empty mailboxes, and
// returns the same errors as Status.
func WaitingBytes(ctx context.Context, socket string) (all map[string]int64, err error) {
	err = call(ctx, socket, http.MethodGet, waitingPath, &all)
	return all, err
}

func (s *Server) answerWaiting(w http.ResponseWriter, r *http.Request) {
	all, err := s.options.Waiting(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_ = json.NewEncoder(w).Encode(all) // fails if the client has gone
}
