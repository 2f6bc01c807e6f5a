package transport

import (
	"bytes"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
)

func TestAnHTTPAddressOnThisMachineOutlastsTheChangeToHTTPS(t *testing.T) {
	for _, size := range []int{10, 8 << 20} {
		var received atomic.Int64
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			n, _ := io.Copy(io.Discard, r.Body)
			received.Add(n)
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, `{"endpoint":"https://relay.example/didcomm","ids":["a"]}`)
		}))
		server.Config.ErrorLog = log.New(io.Discard, "", 0)
		server.StartTLS()
		defer server.Close()
		relay, err := Network{}.Relay(t.Context(), strings.Replace(server.URL, "https:", "http:", 1)+"/didcomm")
		if err != nil {
			t.Fatal(err)
		}
		for posts := 1; posts <= 2; posts++ {
			if err := relay.Post(t.Context(), bytes.Repeat([]byte("x"), size)); err != nil || received.Load() != int64(posts*size) {
				t.Errorf("Post = %v with %d bytes at the relay, want %d", err, received.Load(), posts*size)
			}
		}
	}
}

func TestOnlyUsualAddressesOfOthersMayBeTheRelayOfThisMachine(t *testing.T) {
	for address, want := range map[string]bool{
		"http://localhost:4236/didcomm": true,
		"http://[::1]:8443":             true,
		"http://localhost:631/didcomm":  false,
		"http://localhost:4236/admin":   false,
		"http://localhost:4236/?a=b":    false,
		"https://localhost:4236":        false,
		"http://192.168.1.2:4236":       false,
	} {
		if got := wasHere(address, config.Config{Port: 8443}); got != want {
			t.Errorf("wasHere(%s) = %v, want %v", address, got, want)
		}
	}
}
