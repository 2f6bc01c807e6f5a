package transport

import (
	"errors"
	"fmt"
	"testing"

	"github.com/holdmail/holdmail/appliance/resolve"
)

func TestTheFirstNodeSaysWhetherALookupMayWorkLater(t *testing.T) {
	down, unknown := resolve.ErrUnreachable, resolve.ErrNotFound
	noNode := fmt.Errorf("%w: %w", resolve.ErrUnreachable, errors.ErrUnsupported)
	for _, tt := range []struct{ first, second, want error }{
		{nil, down, down},
		{unknown, down, unknown},
		{down, unknown, down},
		{noNode, down, down},
		{noNode, unknown, unknown},
	} {
		if got := decisive(tt.first, tt.second); got != tt.want {
			t.Errorf("of %v and %v, %v counts; want %v", tt.first, tt.second, got, tt.want)
		}
	}
}

func TestNoLetterWaitsForARelayWithoutANode(t *testing.T) {
	if noNode := fmt.Errorf("%w: %w", resolve.ErrUnreachable, errors.ErrUnsupported); MayWorkLater(noNode) || !MayWorkLater(resolve.ErrUnreachable) {
		t.Errorf("a later lookup may work without a node: %t, and after an outage: %t; want only the latter", MayWorkLater(noNode), MayWorkLater(resolve.ErrUnreachable))
	}
}
