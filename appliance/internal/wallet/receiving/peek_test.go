package receiving

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

// watchingFetch has the members with which a fetch can affect another reader.
type watchingFetch struct{ Peek, Bystander bool }

// fetchesOfWatch returns the fetches of Watch from a mailbox with one message, up to the first that waits.
func fetchesOfWatch(t *testing.T, flags string) (fetches []watchingFetch) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	mux := http.NewServeMux()
	mux.HandleFunc("/api/v1/challenge", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"challenge":%q}`, strings.Repeat("a", 43))
	})
	came := make(chan watchingFetch, 10)
	mux.HandleFunc("/api/v1/messages/fetch", func(w http.ResponseWriter, r *http.Request) {
		var asked struct {
			watchingFetch
			Wait int
		}
		json.NewDecoder(r.Body).Decode(&asked)
		came <- asked.watchingFetch
		if asked.Wait > 0 {
			stop()
			return
		}
		fmt.Fprint(w, `{"messages":[{"id":"1","message":"{}"}]}`)
	})
	relay := httptest.NewServer(mux)
	defer relay.Close()
	m, err := OpenMailbox(ctx, newReader(t).command(t, "--relay "+relay.URL+flags).FetchFlags)
	must(t, err)
	defer m.Close()
	m.Watch(ctx, func(err error) {
		if err != nil {
			t.Error(err)
			stop()
		}
	})
	for len(came) > 0 {
		fetches = append(fetches, <-came)
	}
	return fetches
}

func TestAWaitingPageIsABystanderAndMarksMailAsReadOnlyWithKeep(t *testing.T) {
	first, marking, waiting := watchingFetch{Peek: true}, watchingFetch{}, watchingFetch{Peek: true, Bystander: true}
	for flags, want := range map[string][]watchingFetch{"": {first, waiting}, " --keep": {first, marking, waiting}} {
		if got := fetchesOfWatch(t, flags); !slices.Equal(got, want) {
			t.Errorf("with %q: got %+v, want %+v", flags, got, want)
		}
	}
}
