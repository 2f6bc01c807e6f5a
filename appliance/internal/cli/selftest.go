package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
)

// Selftest tests a relay.
type Selftest struct {
	RelayFlags
	Largest bool `help:"Also send the largest envelope that the relay takes, to find out whether a proxy in front of it refuses that size."`
}

// Run prints each step with its time, and returns an error if one fails.
func (s Selftest) Run(ctx context.Context) error {
	err := s.test(ctx)
	if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "dial" && ctx.Err() == nil {
		return fmt.Errorf("%w; check the address, and run holdmail doctor on the relay's machine", err)
	}
	return err
}

func (s Selftest) test(ctx context.Context) error {
	// The identity of the test has no persona.
	s.URL, _ = CutPersonaAt(ctx, s.URL, func(_ context.Context, url string) (*client.Client, error) {
		return RelayFlags{URL: url, Socks: s.Socks}.Client()
	})
	options := client.SelftestOptions{Endpoint: s.URL != "", Largest: s.Largest}
	if s.URL != "" || s.Socks != "" {
		relay, err := s.Client()
		if err != nil {
			return err
		}
		return RunSelftest(ctx, relay.URL(), relay, options)
	}
	local, err := relayHere()
	if err != nil {
		return err
	}
	called, err := SelftestHere(ctx, local, options)
	if err != nil {
		return err
	}
	if local.PublicURL != "" && !strings.HasPrefix(local.Endpoint(), called) {
		Warn("the public address was not tested: to test it, run holdmail selftest --largest %s", local.Endpoint())
	}
	for _, endpoint := range local.FurtherEndpoints() {
		Warn("a further address was not tested: to test it, run holdmail selftest --largest %s", endpoint)
	}
	return nil
}

// SelftestHere tests the relay of this machine, and returns the URL that it has called.
func SelftestHere(ctx context.Context, c config.Config, options client.SelftestOptions) (called string, err error) {
	relay, called, err := installed.ClientAndAddress(c)
	if err != nil {
		return "", err
	}
	return called, RunSelftest(ctx, called, relay, options)
}

// RunSelftest tests the relay at address. In the guided set-up, it prints the steps only if one fails or warns.
func RunSelftest(ctx context.Context, address string, relay *client.Client, options client.SelftestOptions) error {
	fmt.Print("testing ", address)
	brief, held := IsGuided(), "\n" // held is the output that is not printed yet
	show := func(text string) {
		held += text
		if !brief {
			fmt.Print(held)
			held = ""
		}
	}
	show("")
	var failed client.Step
	err := relay.Selftest(ctx, options, func(s client.Step) {
		brief = brief && s.Err == nil && s.Warning == ""
		show(stepText(s))
		if failed.Err == nil { // the clean-up after a failure is a step too
			failed = s
		}
	})
	if err != nil {
		fmt.Println(held + "FAIL")
		if failed.Err != nil { // the name of a step says what should happen, so it must not begin the error
			return fmt.Errorf("the test failed at the step %q: %w", failed.Name, failed.Err)
		}
		return err
	}
	if brief {
		fmt.Print(": ")
	}
	fmt.Println("PASS")
	return nil
}

func stepText(s client.Step) string {
	verdict := "ok"
	switch {
	case s.Err != nil:
		verdict = "FAIL"
	case s.Warning != "":
		verdict = "warn"
	}
	text := fmt.Sprintf("%-4s  %-34s %8s\n", verdict, s.Name, s.Took.Round(100*time.Microsecond))
	if s.Warning != "" {
		text += "      " + terminal.Text(s.Warning) + "\n"
	}
	return text
}

// Health reports whether a relay can store a deposit.
type Health struct {
	RelayFlags
	Fetch bool `help:"Report whether mail can be fetched instead, which also works while the relay is full."`
}

// Run prints nothing, and returns an error if the relay is not ready.
func (h Health) Run(ctx context.Context) error {
	relay, err := h.Client()
	if err != nil {
		return err
	}
	if h.Fetch {
		return relay.FetchHealth(ctx)
	}
	return relay.Health(ctx)
}
