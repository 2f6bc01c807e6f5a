package control

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/durable"
)

// Options configure a Server.
type Options struct {
	Socket string // absolute path
	Group  string // whose members may open the socket, by name or number; "" for none
	Status func(context.Context) status.Snapshot
	// Examine, if not nil, is like Status after a test of the store. withOwners says whether the caller may see DIDs.
	Examine   func(ctx context.Context, withOwners bool) status.Snapshot
	Link      func() (Link, error)                            // the error is for the operator
	Waiting   func(context.Context) (map[string]int64, error) // the bytes of the listed owners
	Settings  Settings
	Backups   Backups
	Directory Directory // nil if OpenPayload is off
	Personas  Personas  // nil if OpenPayload is off
	// Dismiss replaces the Dismissed of the status. An error means that they apply, but are not saved. It may be nil.
	Dismiss func(map[string]time.Time) error
	Log     *slog.Logger

	// BackupEnded, if not nil, records how a backup has ended. Its error means that run is invalid.
	BackupEnded func(run status.BackupResult) error
}

// Server answers the operator. A nil *Server does nothing.
type Server struct {
	options Options
	socket  net.Listener
}

// Open opens the socket with mode 0600, or with 0660 for a group. It creates the folder if necessary. It
// replaces the socket that a killed relay has left. It never replaces the socket of a running relay, nor any
// other file. Clients can connect when Open returns, and wait until Serve.
func Open(o Options) (*Server, error) {
	if err := durable.MakeFolder(filepath.Dir(o.Socket)); err != nil {
		return nil, err
	}
	socket, err := localserver.ListenUnix(o.Socket, o.Group)
	if err != nil {
		return nil, err
	}
	return &Server{o, peerListener{socket}}, nil
}

// Serve answers requests until ctx ends. Then it closes the socket and ends the requests.
func (s *Server) Serve(ctx context.Context) {
	if s == nil {
		return
	}
	calls, backups := http.NewServeMux(), newTurn()
	calls.HandleFunc("GET "+statusPath, s.answerStatus)
	calls.HandleFunc("GET "+settingsPath, s.answerSettings)
	calls.HandleFunc("POST "+linkPath, s.answerLink)
	calls.HandleFunc("GET "+waitingPath, forOwner(s.answerWaiting))
	calls.HandleFunc("GET "+checkPath, forOwner(backups.alone(s.answerCheck)))
	calls.HandleFunc("GET "+backupPath, forOwner(backups.alone(s.answerBackup)))
	calls.HandleFunc("POST "+backupPath, forOwner(s.answerSaved))
	calls.HandleFunc("POST "+backupResultPath, forOwner(s.answerBackupEnded))
	calls.HandleFunc("GET "+didsPath, with(s.options.Directory, answerDIDs))
	calls.HandleFunc("DELETE "+didsPath, with(s.options.Directory, answerRemoval))
	calls.HandleFunc("POST "+tokenPath, with(s.options.Directory, answerToken))
	calls.HandleFunc("GET "+personasPath, with(s.options.Personas, answerPersonas))
	calls.HandleFunc("PUT "+personasPath, with(s.options.Personas, answerPersonaEntry))
	calls.HandleFunc("DELETE "+personasPath, with(s.options.Personas, answerPersonaRemoval))
	if s.options.Dismiss != nil {
		calls.HandleFunc("PUT "+dismissedPath, forOwner(s.answerDismissed))
	}
	localserver.Serve(ctx, s.socket, calls, s.options.Log)
}

// Close closes the socket, if Serve has not done so.
func (s *Server) Close() error {
	if s == nil {
		return nil
	}
	if err := s.socket.Close(); !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}

func (s *Server) answerStatus(w http.ResponseWriter, r *http.Request) {
	var snapshot status.Snapshot
	if s.options.Examine != nil && r.URL.Query().Has("examine") {
		snapshot = s.options.Examine(r.Context(), isOwner(r))
	} else {
		snapshot = s.options.Status(r.Context())
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(snapshot) // fails if the client has gone
}

func (s *Server) answerSettings(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(s.options.Settings) // fails if the client has gone
}

func (s *Server) answerLink(w http.ResponseWriter, _ *http.Request) {
	link, err := s.options.Link()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(link) // fails if the client has gone
}
