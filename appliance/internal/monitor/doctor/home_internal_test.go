package doctor

import (
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"
)

func TestOnlyProblemsWithoutARouteGetTheAdviceOnRoutes(t *testing.T) {
	f := findings{
		{Text: "holdmail pull: dial tcp 192.168.1.5:80: connect: no route to host", Do: "start it"},
		{Text: "connection refused", Do: "start it"},
		{Text: "dismissed: no route to host"},
	}
	f.adviseOnRoutes("; allow it")
	if f[0].Do != "start it; allow it" || f[1].Do != "start it" || f[2].Wrong() {
		t.Errorf("got %+v", f)
	}
}

func TestACallOfDoctorHasNoRouteByItsErrorNumber(t *testing.T) {
	dial := func(number syscall.Errno) error {
		return fmt.Errorf("calling: %w", &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", number)})
	}
	for err, want := range map[error]string{
		dial(syscall.EHOSTUNREACH):                            "; allow it",
		dial(syscall.ECONNREFUSED):                            "",
		errors.New("the relay answers 502: no route to host"): "",
	} {
		if got := ifNoRoute(err, "; allow it"); got != want {
			t.Errorf("%v gets the advice %q, want %q", err, got, want)
		}
	}
}
