package relaycmd

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/container"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// AddHome makes a relay accept webhooks for one more home computer.
func AddHome(ctx context.Context, relay installed.Relay, code string) error {
	setup, err := seal.ParseSetup(code)
	if err != nil {
		return fmt.Errorf("--home: %w", err)
	}
	before, err := changeable(ctx, relay, "CONCH_RELAY_SETUP")
	if err != nil {
		return err
	}
	var codes []string
	for _, s := range before.Webhook.Setups {
		if s.Code() != setup.Code() {
			codes = append(codes, s.Code())
		}
	}
	set := map[string]string{"CONCH_RELAY_SETUP": strings.Join(append(codes, setup.Code()), ",")}
	after, err := applyChange(ctx, relay, installed.Change{Set: set, Test: func(ctx context.Context, c config.Config) error {
		return testHome(ctx, relay, set, c)
	}})
	if err != nil {
		return err
	}
	fmt.Printf("the relay has the key %s; home computers in all: %d\n", setup.KeyID(), len(after.Webhook.Setups))
	running, _ := relaycli.AskRelay(ctx, relay.WithoutCallerEnv().Sockets(), control.Status) // the settings name an address too
	address := terminal.Text(strings.TrimSuffix(cmp.Or(relaycli.ForSenders(after, running).URL, after.LocalURL()), after.BasePath))
	switch {
	case after.Endpoint() == "" && container.Networks() != nil:
		fmt.Println("a home computer on another machine needs an address of the relay with HTTPS or Tor: see docs/docker.md")
	case setup.IsConch():
		fmt.Println("give Conch this address of the relay:", address)
	case home.CheckRelay(address) != nil:
		fmt.Println("a home computer on another machine cannot use " + address + ": first run " + relay.How().Command("setup --https DOMAIN") + ", or " + relay.How().SetUp("tor --write"))
	default:
		fmt.Printf("at home, if you have not yet: holdmail pair --relay %s\nthen: holdmail hook new NAME, and holdmail setup --pull\n", address)
	}
	if !relay.HasService() {
		fmt.Println("the relay accepts these webhooks only after its next start:", relay.RestartCommand())
	}
	return nil
}

// testHome checks that the relay runs with the setup codes in set. It then calls a route for home computers without a
// token. A relay with webhooks answers 401, and a relay without them does not have the route.
func testHome(ctx context.Context, relay installed.Relay, set map[string]string, c config.Config) error {
	if err := checkInForce(ctx, relay, set); err != nil {
		return err
	}
	local, err := installed.Client(c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, local.IdleTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.LocalURL()+"/relay/v1/status", nil)
	if err != nil {
		return err
	}
	answer, err := local.HTTP.Do(request)
	if err != nil {
		return fmt.Errorf("testing the relay: %w", err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusUnauthorized {
		return fmt.Errorf("the relay answered %d instead of 401 to a request without a token: run holdmail doctor", answer.StatusCode)
	}
	fmt.Println("ok    the relay asks home computers for their token")
	return nil
}
