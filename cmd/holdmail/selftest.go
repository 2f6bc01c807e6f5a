package main

import (
	"context"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
)

// selftest tests a relay.
type selftest struct{ cli.RelayFlags }

// Run prints each step with its time, and returns an error if one fails.
func (s selftest) Run(ctx context.Context) error {
	address, err := s.Address()
	if err != nil {
		return err
	}
	relay, err := s.Client()
	if err != nil {
		return err
	}
	return runSelftest(ctx, address, relay)
}

// runSelftest tests the relay at address.
func runSelftest(ctx context.Context, address string, relay *client.Client) error {
	fmt.Println("testing", address)
	if err := relay.Selftest(ctx, printStep); err != nil {
		fmt.Println("FAIL")
		return err
	}
	fmt.Println("PASS")
	return nil
}

func printStep(s client.Step) {
	verdict := "ok"
	if s.Err != nil {
		verdict = "FAIL"
	}
	fmt.Printf("%-4s  %-34s %8s\n", verdict, s.Name, s.Took.Round(100*time.Microsecond))
}
