//go:build slow

package e2e

import (
	"encoding/json"
	"errors"
	"os/exec"
	"sync"
	"testing"
	"time"
)

// library is a Node process with the wallets of one DIDComm library. libraries/main.mjs describes its tasks.
type library struct {
	tasks   *json.Encoder
	answers *json.Decoder
	log     *output
}

// libraryAnswer has the members of all answers of a library.
type libraryAnswer struct {
	Error         string
	DID           string
	Envelopes     []string
	Authenticated *bool                     // nil if the library does not say
	Prior         struct{ Iss, Sub string } // Prior is a from_prior that the library has verified.
	Message       struct {
		ID, Thid    string
		Type, From  string
		Body        struct{ Content, Next string }
		Attachments []struct {
			Filename string
			Data     struct {
				Base64 string
				Links  []string
				Hash   string
				JSON   json.RawMessage
			}
		}
	}
}

// installLibraries has a folder of its own, so that the other tests with Node do not wait for it.
var installLibraries = sync.OnceValue(func() error { return npmInstallIn("libraries") })

func startLibrary(t testing.TB, name string) *library {
	t.Helper()
	program(t, "npm")
	if err := installLibraries(); err != nil {
		t.Fatal(err)
	}
	l := &library{log: &output{}}
	node := exec.CommandContext(t.Context(), program(t, "node"), "libraries/main.mjs", name)
	node.Stderr = l.log
	in, errIn := node.StdinPipe()
	out, errOut := node.StdoutPipe()
	if err := errors.Join(errIn, errOut, node.Start()); err != nil {
		t.Fatal(err)
	}
	stuck := time.AfterFunc(10*time.Minute, func() { node.Process.Kill() })
	t.Cleanup(func() {
		stuck.Stop()
		node.Wait()
	})
	l.tasks, l.answers = json.NewEncoder(in), json.NewDecoder(out)
	return l
}

// try returns the answer to a task, which may be an error of the library.
func (l *library) try(t testing.TB, task extra) (a libraryAnswer) {
	t.Helper()
	if err := errors.Join(l.tasks.Encode(task), l.answers.Decode(&a)); err != nil {
		t.Fatalf("%v\n%s", err, l.log)
	}
	return a
}

func (l *library) do(t testing.TB, task extra) libraryAnswer {
	t.Helper()
	a := l.try(t, task)
	if a.Error != "" {
		t.Fatalf("%.300v: %s\n%s", task, a.Error, l.log)
	}
	return a
}

// create returns a new DID whose endpoint is a URL or the DID of a mediator.
func (l *library) create(t testing.TB, uri string, routingKeys ...string) string {
	t.Helper()
	return l.do(t, extra{"create": struct {
		URI         string   `json:"uri"`
		RoutingKeys []string `json:"routingKeys,omitempty"`
	}{uri, routingKeys}}).DID
}

// fetchOne returns the only envelope in the mailbox of a DID, and removes it.
func (l *library) fetchOne(t testing.TB, r *relay, did string) string {
	t.Helper()
	envelopes := l.do(t, extra{"fetch": extra{"did": did, "relay": r.URL}}).Envelopes
	if len(envelopes) != 1 {
		t.Fatalf("the mailbox has %d envelopes, want 1", len(envelopes))
	}
	return envelopes[0]
}
