package homedoctor

import (
	"context"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

func TestADismissedConditionIsPostedAgainAfterItsNextEvent(t *testing.T) {
	var posts atomic.Int32
	server := porttest.NewServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { posts.Add(1) }))
	t.Cleanup(server.Close)
	var found doctor.Findings
	var dismissed doctor.Dismissed
	problem := found.Wrong(problemkind.FieldMissing, "correct it", "the field is missing").LastAt(time.Now().Add(-time.Hour))
	w := Watch{AlertURL: server.URL, StateFile: filepath.Join(t.TempDir(), "alerts"), Check: func(context.Context) []doctor.Finding { return dismissed.Apply(found) }}
	wantPosts := func(when string, want int32) {
		t.Helper()
		if err := w.Once(t.Context()); err != nil || posts.Load() != want {
			t.Fatalf("%s: got %d posts, %v; want %d", when, posts.Load(), err, want)
		}
	}
	wantPosts("at first", 1)
	dismissed = doctor.Dismiss(found)
	wantPosts("after the dismissal", 1)
	problem.LastAt(time.Now())
	wantPosts("after the next event", 2)
}
