package idle_test

import (
	"bytes"
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/idle"
)

// slowReader returns up to size bytes every pause, and io.EOF after count reads.
type slowReader struct {
	pause       time.Duration
	size, count int
}

func (r *slowReader) Read(p []byte) (int, error) {
	time.Sleep(r.pause)
	if r.count == 0 {
		return 0, io.EOF
	}
	r.count--
	return r.size, nil
}

func TestTimeoutCancelsAnIdleCall(t *testing.T) {
	for _, tt := range []struct {
		name          string
		timeout, wait time.Duration
		size, count   int // of reads, one every 9 seconds
		want          time.Duration
	}{
		{"no byte", 10 * time.Second, 0, 0, 0, 10 * time.Second},
		{"no byte after a wait", 10 * time.Second, 25 * time.Second, 0, 0, 35 * time.Second},
		{"bytes that stop", 10 * time.Second, 0, 10 << 10, 100, 910 * time.Second},
		{"the wait is only for the first bytes", 10 * time.Second, 25 * time.Second, 10 << 10, 1, 19 * time.Second},
		{"bytes that trickle", 10 * time.Second, 0, 1, 100, 10 * time.Second},
		{"half the speed that is required", 10 * time.Second, 0, 5 << 10, 100, 10 * time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				ctx, timer := idle.WithTimeout(t.Context(), tt.timeout, tt.wait)
				defer timer.Stop()
				ended := make(chan time.Time, 1)
				context.AfterFunc(ctx, func() { ended <- time.Now() })
				if _, err := io.Copy(io.Discard, timer.Reader(&slowReader{9 * time.Second, tt.size, tt.count})); err != nil {
					t.Fatal(err)
				}
				if took := (<-ended).Sub(start); took != tt.want || context.Cause(ctx) != idle.ErrTimeout {
					t.Errorf("canceled after %v with %v, want ErrTimeout after %v", took, context.Cause(ctx), tt.want)
				}
			})
		})
	}
}

func TestZeroTimeoutNeverExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, timer := idle.WithTimeout(t.Context(), 0, 0)
		time.Sleep(1000 * time.Hour)
		timer.Reset()
		if err := ctx.Err(); err != nil {
			t.Errorf("the context ended: %v", err)
		}
		timer.Stop()
		if cause := context.Cause(ctx); cause != context.Canceled {
			t.Errorf("after Stop the cause is %v, want context.Canceled", cause)
		}
	})
}

func TestPausesDoNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, timer := idle.WithTimeout(t.Context(), 10*time.Second, 0)
		defer timer.Stop()
		for range 9 {
			time.Sleep(time.Second)
			timer.Pause()
			timer.Pause()
			time.Sleep(time.Hour)
			timer.Resume()
			timer.Resume()
		}
		time.Sleep(999 * time.Millisecond)
		if err := ctx.Err(); err != nil {
			t.Errorf("the context ended too early: %v", err)
		}
		time.Sleep(2 * time.Millisecond)
		if cause := context.Cause(ctx); cause != idle.ErrTimeout {
			t.Errorf("after ten seconds without pauses the cause is %v, want ErrTimeout", cause)
		}
	})
}

func TestAnUploadGetsTheTimeToLeaveTheBuffers(t *testing.T) {
	for _, tt := range []struct {
		name     string
		size     int
		answered bool
		want     time.Duration
	}{
		{"a small one", 50 << 10, false, time.Minute},
		{"500 seconds at 1 KiB per second", 500 << 10, false, 9 * time.Minute},
		{"more than buffers hold", 32 << 20, false, 18 * time.Minute},
		{"the answer has begun", 1800 << 10, true, time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			ctx, timer := idle.WithTimeout(t.Context(), time.Minute, 0)
			defer timer.Stop()
			timer.Upload(bytes.NewReader(make([]byte, tt.size))).Read(make([]byte, tt.size))
			if tt.answered {
				timer.Reset()
			}
			<-ctx.Done()
			if took := time.Since(start); took != tt.want {
				t.Errorf("%s: canceled after %v, want %v", tt.name, took, tt.want)
			}
		})
	}
}

func TestTheTimeToConnectIsNotTakenFromAnUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, timer := idle.WithTimeout(t.Context(), time.Minute, 30*time.Second)
		defer timer.Stop()
		time.Sleep(50 * time.Second)
		start := time.Now()
		io.Copy(io.Discard, timer.Upload(bytes.NewReader(make([]byte, 50<<10))))
		<-ctx.Done()
		if took := time.Since(start); took != 90*time.Second {
			t.Errorf("canceled %v after the upload, want the timeout and the wait", took)
		}
	})
}
