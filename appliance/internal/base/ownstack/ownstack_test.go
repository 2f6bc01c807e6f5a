package ownstack

import (
	"errors"
	"strings"
	"testing"
)

func TestRunReturnsErrorsAndPanics(t *testing.T) {
	want := errors.New("failed")
	if err := Run(func() error { return want }); err != want {
		t.Errorf("Run = %v, want %v", err, want)
	}
	defer func() {
		if p, ok := recover().(string); !ok || !strings.HasPrefix(p, "a bug\n") || !strings.Contains(p, "ownstack_test.go") {
			t.Errorf("Run panicked with %v", p)
		}
	}()
	t.Error(Run(func() error { panic("a bug") }))
}
