package client_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
)

// meter counts the bytes of a transfer, and passes them on at its end.
type meter struct {
	bytes atomic.Int64
	end   func(bytes int64)
}

func (m *meter) Write(p []byte) (int, error) { m.bytes.Add(int64(len(p))); return len(p), nil }
func (m *meter) Close() error                { m.end(m.bytes.Load()); return nil }

func TestOnlyTransfersOfMailAreReported(t *testing.T) {
	response := `{"challenge":"` + strings.Repeat("c", 43) + `","ids":["a"],"messages":[]}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		io.WriteString(w, response)
	}))
	defer server.Close()
	relay, err := client.New(server.URL)
	owner, errOwner := identity.New()
	if err != nil || errOwner != nil {
		t.Fatal(err, errOwner)
	}
	var got []string
	ctx := client.WithProgress(t.Context(), func(upload bool, size int64) io.WriteCloser {
		if !upload {
			size = int64(len(response))
		}
		return &meter{end: func(bytes int64) { got = append(got, fmt.Sprintf("upload %t, %d left", upload, size-bytes)) }}
	})
	relay.Post(ctx, []byte("{}"))
	relay.Deposit(ctx, []byte("{}"))
	relay.Deliver(ctx, owner, server.URL, []byte("{}"))
	relay.Fetch(ctx, owner)
	relay.Remove(ctx, owner, nil)
	if want := append(slices.Repeat([]string{"upload true, 0 left"}, 3), "upload false, 0 left"); !slices.Equal(got, want) {
		t.Errorf("reported %q, want %q", got, want)
	}
}
