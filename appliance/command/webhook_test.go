//go:build linux

package command

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
)

// startProgram starts a program for webhooks and sets $PROGRAM to its URL. It answers each request
// with its path, query and body, or with the status in a path such as /status/403. It adds a line for each
// request to the file received. With "program post", it refuses a GET as Home Assistant does.
func startProgram(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) > 1 {
		ts.Fatalf("usage: program [post]")
	}
	received, err := os.Create(ts.MkAbs("received"))
	ts.Check(err)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && len(args) > 0 {
			w.WriteHeader(http.StatusMethodNotAllowed)
			return
		}
		body, err := io.ReadAll(r.Body)
		if err != nil {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		fmt.Fprintf(received, "%s %s %s repeat=%s\n", r.Method, r.URL.RequestURI(), body, r.Header.Get("Holdmail-Repeat"))
		if status, ok := strings.CutPrefix(r.URL.Path, "/status/"); ok {
			code, _ := strconv.Atoi(status)
			w.WriteHeader(code)
			return
		}
		fmt.Fprintf(w, "%s %s", r.URL.RequestURI(), body)
	}))
	ts.Defer(func() {
		server.Close()
		received.Close()
	})
	ts.Setenv("PROGRAM", server.URL)
}

// hook posts text to the hook URL in a file, again and again until it gets the expected answer.
func hook(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 4 {
		ts.Fatalf("usage: hook file text status answer")
	}
	url := strings.TrimSpace(ts.ReadFile(args[0]))
	want, got := strings.Join(args[2:], " "), ""
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); <-tick.C {
		res, err := http.Post(url, "text/plain", strings.NewReader(args[1]))
		ts.Check(err)
		body, err := io.ReadAll(res.Body)
		ts.Check(err)
		ts.Check(res.Body.Close())
		if got = fmt.Sprintf("%d %s", res.StatusCode, body); got == want {
			return
		}
	}
	ts.Fatalf("%s answers %q, want %q", url, got, want)
}

// manager starts a service manager for the next commands. It writes what they tell it to the file notified.
func manager(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 0 {
		ts.Fatalf("usage: manager")
	}
	path := ts.MkAbs("notify")
	socket, err := net.ListenPacket("unixgram", path)
	ts.Check(err)
	notified, err := os.Create(ts.MkAbs("notified"))
	ts.Check(err)
	ts.Setenv("NOTIFY_SOCKET", path)
	go func() {
		defer notified.Close()
		message := make([]byte, 4096)
		for {
			n, _, err := socket.ReadFrom(message)
			if err != nil {
				return
			}
			fmt.Fprintf(notified, "%s\n", message[:n])
		}
	}()
	ts.Defer(func() { socket.Close() })
}
