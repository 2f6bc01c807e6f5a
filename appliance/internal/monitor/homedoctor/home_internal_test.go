package homedoctor

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

func TestOnlyProblemsWithoutARouteGetTheAdviceOnRoutes(t *testing.T) {
	f := doctor.Findings{
		{Text: "holdmail pull: dial tcp 192.168.1.5:80: connect: no route to host", Do: "start it"},
		{Text: "connection refused", Do: "start it"},
		{Text: "dismissed: no route to host"},
	}
	adviseOnRoutes(f, "; allow it")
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

func TestHomeTellsAProxyFromItsRelay(t *testing.T) {
	for code, want := range map[int]string{401: "asks for a password", 302: "login page", 403: "denies access", 502: "pass requests on"} {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("WWW-Authenticate", `Basic realm="home"`)
			w.Header().Set("Location", "/login")
			w.WriteHeader(code)
			fmt.Fprint(w, strings.Repeat("<p>\n", 500))
		}))
		defer proxy.Close()
		relay, err := pull.NewRelay(proxy.URL, "secret", "")
		if err != nil {
			t.Fatal(err)
		}
		var f findings
		f.relay(t.Context(), Computer{Relay: relay, Hooks: func() ([]pull.Hook, error) { return nil, nil }})
		if !strings.Contains(f.Findings[0].Do, want) || strings.Contains(f.Findings[0].Text+f.Findings[0].Do, "setup code") {
			t.Errorf("%d: got %+v, want %q", code, f.Findings[0], want)
		}
	}
}

func TestAdviceExplainsTargetAndNamesTheSettings(t *testing.T) {
	const advice = "set HOLDMAIL_PULL_TO, or run holdmail hook set a --to TARGET"
	const whole = advice + "; TARGET is a script, a port or a URL (settings: pull.env)"
	f := doctor.Findings{{Do: advice}, {Hint: advice}, {Do: "start it"}}
	explainTarget(f)
	if got, want := doctor.InFile("pull.env", f), []doctor.Finding{{Do: whole}, {Hint: whole}, {Do: "start it"}}; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
