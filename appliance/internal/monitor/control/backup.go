package control

import (
	"context"
	"io"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
)

// Backups are the relay's part of a backup.
type Backups interface {
	// Copy returns a copy of the mail at one moment, which the caller closes. It calls progress with the
	// number of bytes that are copied.
	Copy(ctx context.Context, progress func(copied int64)) (*os.File, error)
	// Check reads all mail and returns what is damaged. It calls progress with the number of bytes that are read.
	Check(ctx context.Context, progress func(read int64)) (Findings, error)
	// Saved records that a backup of that size is complete, and on the disk or on its way through a pipe.
	Saved(bytes int64) error
}

const (
	// pieceBytes is how much of a backup is sent at once.
	pieceBytes = 1 << 20
	// pieceTimeout is how long a client may take to receive a piece. Meanwhile the copy takes disk space.
	pieceTimeout = 10 * time.Minute
	// copiedHeader is how many bytes of the mail are copied, in the responses 102 that precede the answer.
	copiedHeader = "Holdmail-Copied"
)

// answerBackup sends a copy of the mail.
func (s *Server) answerBackup(w http.ResponseWriter, r *http.Request) {
	conn := http.NewResponseController(w)
	file, err := s.options.Backups.Copy(r.Context(), tellProgress(w, conn))
	w.Header().Del(copiedHeader)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.FormatInt(info.Size(), 10))
	for err == nil {
		_ = conn.SetWriteDeadline(time.Now().Add(pieceTimeout))
		_, err = io.CopyN(w, file, pieceBytes) // ends with io.EOF, or if the client has gone
	}
}

// tellProgress returns a function that tells the client how many bytes are copied or read.
func tellProgress(w http.ResponseWriter, conn *http.ResponseController) func(bytes int64) {
	return func(bytes int64) {
		_ = conn.SetWriteDeadline(time.Now().Add(localserver.AnswerTimeout))
		w.Header().Set(copiedHeader, strconv.FormatInt(bytes, 10))
		w.WriteHeader(http.StatusProcessing)
	}
}

// answerSaved records a backup that the client has saved.
func (s *Server) answerSaved(w http.ResponseWriter, r *http.Request) {
	bytes, err := strconv.ParseInt(r.FormValue("bytes"), 10, 64)
	if err != nil || bytes <= 0 {
		http.Error(w, "want the size of the backup", http.StatusBadRequest)
		return
	}
	if err := s.options.Backups.Saved(bytes); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}
