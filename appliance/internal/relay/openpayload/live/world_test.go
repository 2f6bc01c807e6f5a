package live

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/coder/websocket"
)

// world is a hub whose clients are connected by pipes, so that time is simulated.
type world struct {
	*Hub
	t       *testing.T
	serving sync.WaitGroup
}

// inWorld runs a test with a hub for so many sessions.
func inWorld(t *testing.T, sessions int, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{Hub: NewHub(sessions), t: t}
		defer w.serving.Wait()
		defer w.Close()
		test(t, w)
	})
}

// upgrade is both the transport of a client and the response writer of the hub.
type upgrade struct {
	*httptest.ResponseRecorder
	world    *world
	client   Client
	far      net.Conn
	answered chan error
}

func (u *upgrade) RoundTrip(r *http.Request) (*http.Response, error) {
	var near net.Conn
	near, u.far = net.Pipe()
	u.world.serving.Go(func() { u.answered <- u.world.Serve(u, r, u.client) })
	if err := <-u.answered; err != nil {
		return nil, err
	}
	return &http.Response{StatusCode: u.Code, Header: u.Header(), Body: abrupt{near}}, nil
}

// abrupt is a connection that ends with an error. The client library takes io.EOF for the end of a message.
type abrupt struct{ net.Conn }

func (c abrupt) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err != nil {
		return n, net.ErrClosed
	}
	return n, nil
}

func (u *upgrade) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	u.answered <- nil
	return u.far, bufio.NewReadWriter(bufio.NewReader(u.far), bufio.NewWriter(u.far)), nil
}

// device is the client of a session. It reads all that arrives.
type device struct {
	conn    *websocket.Conn
	welcome string
	texts   chan string // closed when the connection ends
	mute    atomic.Bool // it answers no pings
}

func (w *world) dial(c Client) (*device, error) {
	if c.Check == nil {
		c.Check = func(context.Context) error { return nil }
	}
	d := &device{texts: make(chan string, 2*maxQueued)}
	transport := &upgrade{ResponseRecorder: httptest.NewRecorder(), world: w, client: c, answered: make(chan error, 2)}
	var err error
	d.conn, _, err = websocket.Dial(w.t.Context(), "ws://relay.invalid", &websocket.DialOptions{
		HTTPClient:     &http.Client{Transport: transport},
		OnPingReceived: func(context.Context, []byte) bool { return !d.mute.Load() },
	})
	if err != nil {
		return nil, err
	}
	d.conn.SetReadLimit(-1)
	w.serving.Go(d.read)
	d.welcome = <-d.texts
	return d, nil
}

func (d *device) read() {
	defer close(d.texts)
	defer d.conn.CloseNow()
	for {
		_, text, err := d.conn.Read(context.Background())
		if err != nil {
			return
		}
		d.texts <- string(text)
	}
}

func (w *world) connect(c Client) *device {
	w.t.Helper()
	d, err := w.dial(c)
	if err != nil {
		w.t.Fatal(err)
	}
	return d
}

// ended stands for the end of the connection in the list of what a device got.
const ended = "(ended)"

// want fails the test unless the device has got exactly these texts since the last call.
func (w *world) want(d *device, texts ...string) {
	w.t.Helper()
	synctest.Wait()
	var got []string
	for more := true; more; {
		select {
		case text, open := <-d.texts:
			got, more = append(got, cmp.Or(text, ended)), open
		default:
			more = false
		}
	}
	if !slices.Equal(got, texts) {
		w.t.Errorf("the device got %.40q, want %.40q", got, texts)
	}
}

// fate counts the calls that an envelope gets.
type fate struct {
	queued         bool
	received, done atomic.Int32
}

func (w *world) pushFrom(box string, open func(context.Context) (io.Reader, error)) *fate {
	f := new(fate)
	f.queued = w.Push(box, Envelope{Open: open, Received: func() { f.received.Add(1) }, Done: func() { f.done.Add(1) }})
	return f
}

func (w *world) push(box, text string) *fate {
	return w.pushFrom(box, func(context.Context) (io.Reader, error) { return strings.NewReader(text), nil })
}

func (w *world) wantCalls(f *fate, received, done int32) {
	w.t.Helper()
	synctest.Wait()
	if f.received.Load() != received || f.done.Load() != done {
		w.t.Errorf("%d calls of Received and %d of Done, want %d and %d", f.received.Load(), f.done.Load(), received, done)
	}
}
