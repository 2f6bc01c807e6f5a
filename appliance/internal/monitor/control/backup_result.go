package control

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"

	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/status"
)

const (
	backupResultPath = backupPath + "/result"
	maxResultBytes   = 64 << 10
)

// BackupEnded tells the relay at a socket how a backup has ended: run has a Kind, and one of Succeeded, Failed and
// Interrupted. It returns the same errors as Status, and an error if the relay is too old for this call.
func BackupEnded(ctx context.Context, socket string, run status.BackupResult) error {
	ctx, cancel := context.WithTimeout(ctx, localserver.AnswerTimeout)
	defer cancel()
	text, err := json.Marshal(run)
	if err != nil {
		return err
	}
	answer, err := localserver.Ask(ctx, "the relay", socket, http.MethodPost, backupResultPath, bytes.NewReader(text))
	if err != nil {
		return err
	}
	return answer.Close()
}

func (s *Server) answerBackupEnded(w http.ResponseWriter, r *http.Request) {
	if s.options.BackupEnded == nil {
		http.NotFound(w, r)
		return
	}
	var run status.BackupResult
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxResultBytes)).Decode(&run)
	if err == nil {
		err = s.options.BackupEnded(run)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	}
}
