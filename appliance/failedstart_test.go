package appliance

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
)

// failStart reports a cause as a process does that ends afterwards, and returns the posts.
func (r *watchedRelay) failStart(cause error, start func() error) (posts []string) {
	r.t.Helper()
	report := failedStart{config: r.config, log: slog.New(slog.DiscardHandler), uptime: func() time.Duration { return time.Hour }}
	if err := report.run(r.t.Context(), cause, start); start == nil && err != cause {
		r.t.Fatalf("the result is %v, want the cause", err)
	}
	return r.push.take(alertTopic)
}

func inUse(port int) error { return fmt.Errorf("listening on %d: %w", port, syscall.EADDRINUSE) }

func TestAFailedStartIsPostedOnceForEachCauseAndResolvedByAStart(t *testing.T) {
	for _, dataFolder := range []string{"present", "missing"} {
		t.Run(dataFolder, func(t *testing.T) {
			r := newWatchedRelay(t)
			r.config.StateFolder = filepath.Join(r.folder, "state")
			if dataFolder == "present" {
				r.must(os.Mkdir(r.config.DataFolder, 0o700))
			}
			invalid := fmt.Errorf("%w: HOLDMAIL_TOKEN=s3cret", config.ErrInvalid)
			for _, step := range []struct {
				cause error
				want  string
			}{{inUse(1), "address already in use"}, {inUse(2), ""}, {invalid, "its settings are wrong\n"}, {inUse(1), ""}, {invalid, ""}} {
				posts := strings.Join(r.failStart(step.cause, nil), "")
				if posts == "" != (step.want == "") || !strings.Contains(posts, step.want) || strings.Contains(posts, "Resolved") {
					t.Fatalf("after %v the posts are %q, want %q", step.cause, posts, step.want)
				}
			}
			r.start()
			if posts := r.watch(time.Hour); len(posts) != 1 || strings.Count(posts[0], "Resolved: the relay cannot start") != 2 {
				t.Errorf("after a start the posts are %q, want the end of both causes", posts)
			}
			if posts := r.failStart(inUse(1), nil); len(posts) > 0 {
				t.Errorf("beside the running relay the posts are %q, want none", posts)
			}
		})
	}
}

func TestAFailedStartEndsNoOtherProblem(t *testing.T) {
	r := newWatchedRelay(t)
	r.clock.SetSynced(false)
	r.start()
	r.wantPost(1, "Problem: the clock")
	r.stop()
	if posts := r.failStart(inUse(1), nil); len(posts) != 1 || strings.Contains(posts[0], "clock") {
		t.Errorf("the posts are %q, want one without the clock", posts)
	}
}

func TestAProcessThatCannotRecordItsPostKeepsTrying(t *testing.T) {
	r := newWatchedRelay(t)
	r.config.StateFolder = "" // and the data folder is missing
	tries := 0
	posts := r.failStart(inUse(1), func() error {
		if tries++; tries < 5 {
			return inUse(1)
		}
		return nil
	})
	if len(posts) != 1 || tries != 5 {
		t.Errorf("the posts are %q after %d tries, want one after 5", posts, tries)
	}
}

func TestACauseIsNotPostedAgainWhenTheDataFolderReturns(t *testing.T) {
	r := newWatchedRelay(t)
	r.config.StateFolder = filepath.Join(r.folder, "state")
	posts := r.failStart(inUse(1), nil)
	r.must(os.Mkdir(r.config.DataFolder, 0o700))
	if posts = append(posts, r.failStart(inUse(1), nil)...); len(posts) != 1 {
		t.Errorf("the posts are %q, want one", posts)
	}
}
