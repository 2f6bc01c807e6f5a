package notice

import (
	"errors"
	"io"
	"net/http"
	"reflect"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
)

func TestWarnEachGivesAllAndReturnsAFailure(t *testing.T) {
	errFull := errors.New("the disk is full")
	var got []Notice
	err := Func(func(n Notice) error {
		got = append(got, n)
		if n.Text == "one" {
			return errFull
		}
		return nil
	}).WarnEach([]string{"one", "two"})
	want := []Notice{{Kind: Warning, Text: "one"}, {Kind: Warning, Text: "two"}}
	if err != errFull || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v and the error %v, want %v and %v", got, err, want, errFull)
	}
}

func TestAnUploadMovesItsTask(t *testing.T) {
	var got []Notice
	task := Func(func(n Notice) error { got = append(got, n); return nil }).Begin("encrypting", 3e6)
	relay, _ := client.New("http://relay.example")
	relay.HTTP.Transport = halfReader{}
	relay.Post(task.Upload(t.Context(), 1e6, 2e6), make([]byte, 1000))
	task.End()
	want := []Notice{{Kind: TaskBegun, Text: "encrypting", Task: task}, {Kind: TaskMoved, Text: "sending", Task: task, Done: 1e6},
		{Kind: TaskMoved, Text: "sending", Task: task, Done: 1.5e6}, {Kind: TaskEnded, Task: task}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// halfReader is a transport that takes half of a body, and fails.
type halfReader struct{}

func (halfReader) RoundTrip(r *http.Request) (*http.Response, error) {
	io.CopyN(io.Discard, r.Body, r.ContentLength/2)
	return nil, io.ErrClosedPipe
}
