package control

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"strconv"

	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
)

// NewBackup asks the relay at a socket for a copy of its mail. It returns when the relay has made the copy,
// and calls copied with the bytes so far. Reading the copy ends with an error if the relay stops before the
// end. The caller closes it, and calls BackupSaved once it is saved. It returns the same errors as Status.
func NewBackup(ctx context.Context, socket string, copied func(bytes int64)) (io.ReadCloser, error) {
	return ask(withProgress(ctx, copied), socket, http.MethodGet, backupPath)
}

// withProgress returns a context for a call that is answered with the progress first.
func withProgress(ctx context.Context, progress func(bytes int64)) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		Got1xxResponse: func(_ int, header textproto.MIMEHeader) error {
			n, err := strconv.ParseInt(header.Get(copiedHeader), 10, 64)
			if err == nil {
				progress(n)
			}
			return err
		},
	})
}

// Check asks the relay at a socket to read all its mail, and returns what is damaged. It calls read with the bytes
// so far. It returns the same errors as Status.
func Check(ctx context.Context, socket string, read func(bytes int64)) (found Findings, err error) {
	answer, err := ask(withProgress(ctx, read), socket, http.MethodGet, checkPath)
	if err != nil {
		return found, err
	}
	defer answer.Close()
	if err := json.NewDecoder(io.LimitReader(answer, maxAnswer)).Decode(&found); err != nil {
		return found, fmt.Errorf("reading the answer of the relay at %s: %w", socket, err)
	}
	return found, nil
}

// BackupSaved tells the relay at a socket that a backup of that size is complete.
func BackupSaved(ctx context.Context, socket string, bytes int64) error {
	ctx, cancel := context.WithTimeout(ctx, localserver.AnswerTimeout)
	defer cancel()
	answer, err := ask(ctx, socket, http.MethodPost, fmt.Sprint(backupPath, "?bytes=", bytes))
	if err != nil {
		return err
	}
	return answer.Close()
}
