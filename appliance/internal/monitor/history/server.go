package history

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

const (
	listPath    = "/list"    // sends the deliveries of a selection
	followPath  = "/follow"  // sends their results as they come
	requestPath = "/request" // sends one delivery with its request
	againPath   = "/again"   // requeues deliveries, and sends their numbers
	dropPath    = "/drop"    // ends the tries of deliveries, and sends their numbers
	reloadPath  = "/reload"  // has the hooks read and registered
	versionPath = "/version" // sends the version of pull

	maxQuestion  = 1 << 20 // bytes
	maxFollowers = 8       // followers may take only some of the connections that localserver.Serve allows
)

// question is what a client sends.
type question struct {
	Selection
	ID string `json:"id,omitempty"` // of the one delivery for requestPath
	To string `json:"to,omitempty"` // for againPath
}

// line is a line of a response. The last one has Done or an error, so that the client can tell whether the response is complete.
type line struct {
	Entry   *journal.Entry `json:"entry,omitempty"`
	Sealed  []byte         `json:"sealed,omitempty"`
	Numbers []uint64       `json:"numbers,omitempty"`
	Version string         `json:"version,omitempty"`
	Error   string         `json:"error,omitempty"`
	Done    bool           `json:"done,omitempty"`
}

// Server lets other processes of this user, and root, use a Log.
type Server struct {
	log       *Log
	socket    net.Listener
	following chan struct{} // has an element for each follower
}

// Listen opens a socket for this user alone, as localserver.ListenUnix does. It replaces the socket that a killed process has left.
func Listen(path string, log *Log) (*Server, error) {
	socket, err := localserver.ListenUnix(path, "")
	if err != nil {
		return nil, err
	}
	return &Server{log, socket, make(chan struct{}, maxFollowers)}, nil
}

// Serve answers clients until ctx ends. Then it closes the socket.
func (s *Server) Serve(ctx context.Context, log *slog.Logger) {
	calls := http.NewServeMux()
	calls.HandleFunc("POST "+listPath, answer(s.list))
	calls.HandleFunc("POST "+followPath, answer(s.follow))
	calls.HandleFunc("POST "+requestPath, answer(s.request))
	calls.HandleFunc("POST "+againPath, answer(s.again))
	calls.HandleFunc("POST "+dropPath, answer(s.drop))
	calls.HandleFunc("POST "+reloadPath, answer(s.reload))
	calls.HandleFunc("POST "+versionPath, answer(s.version))
	localserver.Serve(ctx, s.socket, calls, log)
}

func (s *Server) list(ctx context.Context, q question, out *output) error {
	return out.entries(s.log.List(ctx, q.Selection))
}

func (s *Server) follow(ctx context.Context, q question, out *output) error {
	select {
	case s.following <- struct{}{}:
		defer func() { <-s.following }()
	default:
		return errors.New("too many commands follow the log already")
	}
	results := s.log.Follow(ctx, q.Selection)
	out.live = true
	if err := out.write(line{}); err != nil { // so that the client knows that it will miss nothing
		return err
	}
	return out.entries(results)
}

func (s *Server) request(ctx context.Context, q question, out *output) error {
	r, err := s.log.Request(ctx, q.ID)
	if err != nil {
		return err
	}
	return out.write(line{Entry: &r.Entry, Sealed: r.Sealed})
}

func (s *Server) again(ctx context.Context, q question, out *output) error {
	numbers, err := s.log.Again(ctx, q.Selection, q.To)
	if err != nil {
		return err
	}
	return out.write(line{Numbers: numbers})
}

func (s *Server) drop(ctx context.Context, q question, out *output) error {
	numbers, err := s.log.Drop(ctx, q.IDs)
	if err != nil {
		return err
	}
	return out.write(line{Numbers: numbers})
}

func (s *Server) reload(ctx context.Context, _ question, _ *output) error {
	if s.log.Reload == nil {
		return errors.ErrUnsupported
	}
	return s.log.Reload(ctx)
}

func (s *Server) version(_ context.Context, _ question, out *output) error {
	return out.write(line{Version: s.log.Version})
}

// answer returns a handler that reads the question, and ends the response with its last line.
func answer(call func(context.Context, question, *output) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxQuestion))
		var q question
		if err == nil {
			err = json.Unmarshal(body, &q)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		out := &output{w: w, conn: http.NewResponseController(w)}
		_ = out.conn.SetReadDeadline(time.Time{}) // otherwise the request ends with its ReadTimeout
		last := line{Done: true}
		if err := call(r.Context(), q, out); err != nil {
			last = line{Error: err.Error()}
		}
		_ = out.write(last) // fails if the client has gone
	}
}

// output writes the lines of a response.
type output struct {
	w    http.ResponseWriter
	conn *http.ResponseController
	live bool // send each line at once
}

func (o *output) write(l line) error {
	if err := o.conn.SetWriteDeadline(time.Now().Add(localserver.AnswerTimeout)); err != nil {
		return err
	}
	err := json.NewEncoder(o.w).Encode(l)
	if err == nil && o.live {
		err = o.conn.Flush()
	}
	return err
}

func (o *output) entries(all entries) error {
	for e, err := range all {
		if err == nil {
			err = o.write(line{Entry: &e})
		}
		if err != nil {
			return err
		}
	}
	return nil
}
