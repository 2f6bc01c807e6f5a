package status_test

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestTheSummaryBeginsWithTheProblem(t *testing.T) {
	s := status.Store{Messages: 3, MaxMessages: 1000, Bytes: 1536, MaxBytes: 256 << 20}
	if got, want := s.Summary(), "1.5 KiB of 256 MiB, 3 of 1000 envelopes"; got != want {
		t.Errorf("Summary = %q, want %q", got, want)
	}
	s.Problem = "the disk is full"
	if got, want := s.Summary(), "the disk is full; 1.5 KiB of 256 MiB, 3 of 1000 envelopes"; got != want {
		t.Errorf("Summary = %q, want %q", got, want)
	}
}
