package torcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/operator/torhost"
)

// selftest compares Tor's configuration with the relay's settings, and tests the address that was given out. A running
// Tor may pass that test with a key or a configuration that its files no longer have.
func (s Setup) selftest(ctx context.Context, site *Site) (err error) {
	if site.relay, err = s.config(); err != nil {
		return err
	}
	var faults []doctor.Finding
	if site.isKnown() {
		faults = site.faults()
		warn(faults)
		if s.Socks == "" {
			site.WarnOfProxy()
		}
	}
	if err := s.call(ctx, site); err != nil || len(faults) == 0 {
		return err
	}
	return fmt.Errorf("the address works now, but %s", faults[0].Text)
}

// call tests the relay at its onion address, through Tor.
func (s Setup) call(ctx context.Context, site *Site) error {
	c, socks := site.relay, s.socks(site)
	if err := errors.Join(s.checkTarget(c.Onion.Listen, site.owner()), checkSocks(socks)); err != nil {
		return err
	}
	name := cmp.Or(c.OnionName, nameIn(site.dir))
	address := "http://" + name + c.BasePath
	relay, err := cli.RelayFlags{URL: address, Socks: socks}.Client()
	if err != nil {
		return err
	}
	fmt.Println("waiting until Tor has published the address ...")
	var last error
	err = s.poll(ctx, site, func(ctx context.Context) bool {
		last = relay.Health(ctx)
		return last == nil
	})
	if errors.Is(last, context.DeadlineExceeded) { // the end of the wait has cut the last call short
		last = errors.New("the onion address does not answer")
	}
	if err != nil {
		return s.explainTimeout(ctx, site, last)
	}
	return cli.RunSelftest(ctx, address, relay, client.SelftestOptions{Endpoint: true})
}

// progressInterval is the time between two lines that show what Tor is doing.
const progressInterval = 10 * time.Second

// poll calls done every second until it returns true. Meanwhile it prints Tor's progress. It returns an
// error after s.Wait seconds.
func (s Setup) poll(ctx context.Context, site *Site, done func(context.Context) bool) error {
	start := time.Now()
	ctx, cancel := context.WithTimeout(ctx, time.Duration(s.Wait)*time.Second)
	defer cancel()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	next := start.Add(progressInterval)
	for !done(ctx) {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case now := <-tick.C:
			if now.After(next) {
				s.printProgress(ctx, site, now.Sub(start))
				next = now.Add(progressInterval)
			}
		}
	}
	return nil
}

func (s Setup) printProgress(ctx context.Context, site *Site, waited time.Duration) {
	progress := torhost.Progress(site.log(ctx))
	if progress != "" {
		progress = "; Tor's connection to its network: " + progress
	}
	fmt.Printf("waited %d of %d seconds%s\n", int(waited.Seconds()), s.Wait, terminal.Line(progress))
}
