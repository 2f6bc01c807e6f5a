package late

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
)

var errUnknown = errors.New("the outcome is unknown")

func TestOnlyTheInnermostCallerIsReleased(t *testing.T) {
	proceed, ended := make(chan struct{}), make(chan struct{})
	got, err := Do(t.Context(), func(ctx context.Context) (string, error) {
		_, err := Do(ctx, func(ctx context.Context) (int, error) {
			defer close(ended)
			Release(ctx, errUnknown)
			<-proceed
			return 1, nil
		})
		return fmt.Sprint(err), nil
	})
	close(proceed)
	<-ended
	if got != errUnknown.Error() || err != nil {
		t.Errorf("Do = %q, %v; want the text of the inner error, and nil", got, err)
	}
	if Release(t.Context(), errUnknown) {
		t.Error("Release has found a caller outside Do")
	}
}

func TestAPanicReachesTheCallerWithItsStack(t *testing.T) {
	defer func() {
		if got := fmt.Sprint(recover()); !strings.HasPrefix(got, "a bug") || !strings.Contains(got, "late_test.go") {
			t.Errorf("recovered %q; want the value and the stack", got)
		}
	}()
	Do(t.Context(), func(context.Context) (int, error) { panic("a bug") })
}
