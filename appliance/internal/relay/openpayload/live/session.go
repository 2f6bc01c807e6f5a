package live

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"github.com/holdmail/holdmail/ratelimit/quota"
)

const (
	maxQueued = 256 // envelopes that wait for a session
	// frameBytes is the size of the frames of an envelope. Pongs go out between them.
	frameBytes = 16 << 10
	// pongTimeout is how long a client may take to answer a ping. The answer after an envelope is its receipt.
	pongTimeout  = 10 * time.Second
	pingInterval = 30 * time.Second
	// controlPause is the time after each ping and pong of a client, so that it cannot keep a processor busy with them.
	controlPause = 2 * time.Millisecond
)

// Client is a recipient that wants to connect.
type Client struct {
	Box    string
	Key    string        // tells the connections of a recipient apart
	Limits []quota.Limit // that the session counts towards
	// Check is called before each envelope, and now and then. An error ends the session.
	Check func(context.Context) error
}

type session struct {
	Client
	conn  *websocket.Conn
	queue chan *push
	end   context.CancelFunc
}

// Serve turns a request into a session, and returns when that ends. If it returns an error, it has not answered.
func (h *Hub) Serve(w http.ResponseWriter, r *http.Request, c Client) error {
	release, err := h.admit(c)
	if err != nil {
		return err
	}
	defer release()
	conn, err := websocket.Accept(w, r, &websocket.AcceptOptions{
		InsecureSkipVerify: true, // pages of every origin may call the relay, which uses no cookies
		OnPingReceived:     func(context.Context, []byte) bool { time.Sleep(controlPause); return true },
		OnPongReceived:     func(context.Context, []byte) { time.Sleep(controlPause) },
	})
	if err != nil {
		return nil // Accept has answered
	}
	defer conn.CloseNow()
	var reading sync.WaitGroup
	defer reading.Wait()
	ctx, end := context.WithCancel(h.closed)
	defer end()
	s := &session{c, conn, make(chan *push, maxQueued), end}
	reading.Go(func() { s.read(ctx) })
	h.join(s)
	defer h.leave(s)
	s.run(ctx)
	return nil
}

// read handles pings and pongs, and ends the session when the client leaves or sends a message. Conn.CloseRead does
// the same, but after a message it waits 15 seconds for its own goroutine.
func (s *session) read(ctx context.Context) {
	_, _, err := s.conn.Reader(ctx)
	s.end()
	if err == nil {
		_ = s.conn.Close(websocket.StatusPolicyViolation, "unexpected data message") // fails if the client has gone
	}
}

// run sends envelopes until something fails.
func (s *session) run(ctx context.Context) {
	tick := time.NewTicker(pingInterval)
	defer tick.Stop()
	err := wsjson.Write(ctx, s.conn, map[string]string{"type": "welcome", "status": "ok", "connectionKey": s.Key})
	for err == nil {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			err = cmp.Or(s.Check(ctx), s.ping(ctx))
		case p := <-s.queue:
			err = s.send(ctx, p)
			p.finish()
		}
	}
}

// send sends an envelope and waits for its receipt. It skips one that cannot be read any more.
func (s *session) send(ctx context.Context, p *push) error {
	if err := s.Check(ctx); err != nil {
		return err
	}
	body, err := p.Open(ctx)
	if err != nil {
		return nil
	}
	message, err := s.conn.Writer(ctx, websocket.MessageText)
	if err != nil {
		return err
	}
	if _, err := io.CopyBuffer(message, body, make([]byte, frameBytes)); err != nil {
		return err // without Close, so that the client takes no part for the whole
	}
	if err := cmp.Or(message.Close(), s.ping(ctx)); err != nil {
		return err
	}
	p.Received()
	return nil
}

func (s *session) ping(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pongTimeout)
	defer cancel()
	return s.conn.Ping(ctx)
}
