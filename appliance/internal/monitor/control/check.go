package control

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
)

// progressInterval is the time between two reports about a check, which may read very many small messages.
const progressInterval = 500 * time.Millisecond

// answerCheck reads all mail and returns what is damaged.
func (s *Server) answerCheck(w http.ResponseWriter, r *http.Request) {
	conn := http.NewResponseController(w)
	tell, told := tellProgress(w, conn), time.Now()
	found, err := s.options.Backups.Check(r.Context(), func(read int64) {
		if time.Since(told) > progressInterval {
			told = time.Now()
			tell(read)
		}
	})
	w.Header().Del(copiedHeader)
	_ = conn.SetWriteDeadline(time.Now().Add(localserver.AnswerTimeout))
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(found) // fails if the client has gone
}

// Findings is what a check of all mail has found.
type Findings struct {
	Messages int64    `json:"messages"` // how many were read
	Bytes    int64    `json:"bytes"`
	Damaged  []string `json:"damaged"`
	Others   []Count  `json:"others,omitempty"` // kinds of record besides the messages
}

// Count says how many records of one kind there are.
type Count struct {
	Name    string `json:"name"` // a plural noun for people to read
	Records int64  `json:"records"`
}
