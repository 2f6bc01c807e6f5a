package guide

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/status"
)

const (
	listenEverywhere = "ARCHON_BIND_ADDRESS=0.0.0.0"
	dockerPool       = "172.16.0.0/12"
)

// reach asks how others reach the relay, and tests a proxy's URL.
func (d *dialogue) reach(ctx context.Context, s state) error {
	err := d.chooseWay(ctx, s)
	if err != nil && !errors.Is(err, errFailed) {
		return err
	}
	return cmp.Or(d.testProxy(ctx), err)
}

func (d *dialogue) chooseWay(ctx context.Context, s state) error {
	d.heading("How do others reach the relay?")
	choose, numbers := "Choose 1 to 4", "1, 2, 3 or 4"
	ways := map[string]func(context.Context, state) error{"2": d.byDomain, "3": d.byProxy, "4": d.byNetwork}
	if s.inContainer {
		choose, numbers = "Choose 2 to 4", "2, 3 or 4"
		d.say("For an onion address, skip this, and use the compose file with Tor: see docs/docker.md.")
		d.say("  2  a domain of yours, with HTTPS: its port 443 must lead to port %d of this container", s.Port)
	} else {
		ways["1"] = d.byTor
		d.say("  1  Tor: needs no domain and no open port; your friends need Tor too")
		d.say("     If this is its only address, the relay also calls others only through Tor, which keeps your IP address private.")
		d.say("  2  a domain of yours, with HTTPS: your router must forward port 443 to port %d of this machine", s.Port)
		d.say("     On a server with its own public address, the machine's service moves to port 443 instead.")
	}
	d.say("  3  a proxy or tunnel that has HTTPS already: nginx, Caddy, Traefik, Cloudflare Tunnel, Tailscale Funnel")
	d.say("  4  only this network: for trying it out, or for mail within your home")
	question := choose + " (Enter skips):"
	if s.address() != "" {
		d.say("The address is %s. If you give it up, mail to the DIDs that contain it no longer arrives.", s.address())
		question = choose + " (Enter keeps the address):"
	}
	answer, err := d.ask(ctx, question, func(answer string) error {
		switch {
		case ways[answer] == nil:
			return errors.New("answer " + numbers)
		case (answer == "3" || answer == "4") && s.HTTPS.On():
			return errors.New("the relay's port speaks only HTTPS: first remove HOLDMAIL_ACME_DOMAIN or the certificate files with holdmail config unset")
		}
		return nil
	})
	if answer == "" {
		return err
	}
	if answer != "3" && d.hasFailedURL(s) {
		if s, err = d.undoProxy(ctx, s); err != nil {
			return err
		}
	}
	return ways[answer](ctx, s)
}

func (d *dialogue) byTor(ctx context.Context, _ state) error { return d.step(ctx, "tor", "--write") }

// hasFailedURL reports whether the public URL is new in this run, and in no known DID. The question about it returns only
// after a failed test.
func (d *dialogue) hasFailedURL(s state) bool {
	return d.savedProxy && s.PublicURL != "" && !transport.SameRelay(s.PublicURL, d.start.PublicURL) && !s.isGivenOut()
}

// undoProxy restores the settings that byProxy has changed, and returns the new state.
func (d *dialogue) undoProxy(ctx context.Context, s state) (state, error) {
	changes := map[string][]string{}
	for _, name := range []string{"HOLDMAIL_PUBLIC_URL", "HOLDMAIL_TRUSTED_PROXIES", "ARCHON_BIND_ADDRESS"} {
		switch before := d.start.given(name); before {
		case s.given(name):
		case "":
			changes["unset"] = append(changes["unset"], name)
		default:
			changes["set"] = append(changes["set"], name+"="+before)
		}
	}
	for _, verb := range slices.Sorted(maps.Keys(changes)) {
		if err := d.step(ctx, append([]string{"config", verb}, changes[verb]...)...); err != nil {
			return s, err
		}
	}
	d.savedProxy = false
	return d.machine.State(ctx)
}

func (d *dialogue) byDomain(ctx context.Context, s state) error {
	domain, err := d.ask(ctx, "Domain, such as mail.example.org (Enter skips):", func(answer string) error {
		return config.CheckEntered("HOLDMAIL_ACME_DOMAIN", bareDomain(answer))
	})
	if domain == "" {
		return err
	}
	order := []string{"setup", "--https", bareDomain(domain), "--accept-terms"}
	if s.PublicURL != "" && !isSecure(s.PublicURL) && !cli.IsThisMachine(cli.HostOf(s.PublicURL)) { // the port will speak only HTTPS
		if yes, err := d.mayReplace(ctx, s, "https://"+bareDomain(domain)); !yes {
			return err
		}
		order = append(order, "--give-up", s.PublicURL)
	}
	if s.inContainer { // nothing tests the change, or takes it back
		d.say("Without a certificate, the relay answers nobody. docs/docker.md shows how to publish port 443, and how to turn HTTPS off again.")
		if yes, err := d.confirm(ctx, "Does port 443 of that domain lead to this container?", false); !yes {
			return err
		}
	}
	if !s.HTTPS.AcceptTerms {
		if yes, err := d.confirm(ctx, "Do you accept the terms of Let's Encrypt, https://letsencrypt.org/repository/?", false); !yes {
			d.say("Without your consent, Let's Encrypt issues no certificate, so the address stays as it is.")
			return err
		}
	}
	if cli.IsThisMachine(s.BindAddress) {
		if yes, err := d.confirm(ctx, "The relay listens only on this machine. Open its port to the network?", false); !yes {
			return err
		}
		if err := d.step(ctx, "config", "set", listenEverywhere); err != nil {
			return err
		}
	}
	return d.step(ctx, order...)
}

// bareDomain returns the domain in an answer that may be a URL.
func bareDomain(answer string) string {
	return strings.TrimRight(strings.TrimPrefix(strings.TrimPrefix(strings.ToLower(answer), "https://"), "http://"), "/.")
}

func (d *dialogue) byProxy(ctx context.Context, s state) error {
	url, err := d.ask(ctx, "Public URL of the proxy, such as https://mail.example.org (Enter skips):", func(answer string) error {
		if !strings.HasPrefix(answer, "https://") {
			return errors.New("want a URL that begins with https://, because senders use plain http only in their own network")
		}
		return config.CheckEntered("HOLDMAIL_PUBLIC_URL", answer)
	})
	if url == "" {
		return err
	}
	if yes, err := d.mayReplace(ctx, s, url); !yes {
		return err
	}
	set, err := d.proxySettings(ctx, s)
	if err != nil {
		return err
	}
	if err := d.step(ctx, slices.Concat([]string{"config", "set", "HOLDMAIL_PUBLIC_URL=" + url}, set)...); err != nil {
		return err
	}
	if s.containerNetworks != nil {
		d.say("Let the proxy pass requests on to port %d of this container, and publish that port only for the proxy: see docs/docker.md.", s.Port)
	} else {
		d.say("Let the proxy pass requests on to port %d of this machine: docs/proxy.md has a recipe for each.", s.Port)
	}
	d.say("If you use Cloudflare, turn its Browser Integrity Check off. If you use Tailscale, turn this machine's key expiry off.")
	d.savedProxy = true
	return nil
}

// testProxy calls the URL of a proxy if it is new, or an identity may get it for good.
func (d *dialogue) testProxy(ctx context.Context) error {
	s, err := d.machine.State(ctx)
	if err != nil {
		return err
	}
	hasProxy := strings.HasPrefix(s.PublicURL, "https:") && !s.HTTPS.On()
	isDue := d.savedProxy || s.lacksIdentity()
	if !hasProxy || !isDue || d.needsRestart(s) {
		return nil
	}
	d.say("\nTesting %s ...", s.Endpoint())
	f := d.machine.CheckEndpoint(ctx, s)
	switch {
	case ctx.Err() != nil:
		return errLeft
	case f.Wrong():
		d.say("WRONG %s\n      %s", f.Text, f.Do)
		d.say("To correct the URL or the proxy's address without leaving, answer y, and choose 3 again.")
		d.say("If both are right, and the proxy comes later or answers only from outside, go on with Enter.")
		return errFailed
	case f.Hint != "":
		d.say("hint  %s\n      %s", f.Text, f.Hint)
	default:
		d.say("ok    %s", f.Text)
	}
	return nil
}

// proxySettings asks where the proxy is, and returns the settings that trust it.
func (d *dialogue) proxySettings(ctx context.Context, s state) (set []string, err error) {
	if s.containerNetworks == nil {
		d.say("For a proxy in Docker, even on this machine, answer %s, and let it call http://172.17.0.1:%d.", dockerPool, s.Port)
		d.say("That opens the relay's port to your network.")
	}
	question := "IP address of the proxy (Enter if it runs on this machine):"
	if len(s.TrustedProxies) > 0 {
		question = "IP address of the proxy (Enter keeps the trusted proxies):"
	}
	proxy, err := d.ask(ctx, question, func(answer string) error {
		if config.CheckEntered("HOLDMAIL_TRUSTED_PROXIES", answer) != nil {
			return errors.New("want an IP address such as 192.168.1.2, or a network such as Docker's " + dockerPool)
		}
		return nil
	})
	switch isHere := proxy == "" || cli.IsThisMachine(proxy); {
	case err != nil || proxy == "" && len(s.TrustedProxies) > 0:
		return nil, err
	case isHere && s.containerNetworks != nil:
		proxy = hostNetworks(s.containerNetworks)
	case isHere:
		set = []string{"HOLDMAIL_TRUSTED_PROXIES=127.0.0.1,::1"}
		if !s.isSet("ARCHON_BIND_ADDRESS") {
			set = append(set, "ARCHON_BIND_ADDRESS=127.0.0.1")
		}
		return set, nil
	}
	return withOpenPort(s, "HOLDMAIL_TRUSTED_PROXIES="+proxy), nil
}

// hostNetworks returns the networks from which a container sees its host and the containers beside it. Docker may give a
// project another part of its pool after each docker compose down.
func hostNetworks(own []netip.Prefix) string {
	pool := netip.MustParsePrefix(dockerPool)
	var all []string
	for _, network := range own {
		if pool.Overlaps(network) {
			network = pool
		}
		all = append(all, network.String())
	}
	return strings.Join(slices.Compact(all), ",")
}

func (d *dialogue) byNetwork(ctx context.Context, s state) error {
	found := cli.HostOf(s.running.AddressOf(status.LocalNetwork))
	question := "Name or IP address of this machine in your network (Enter skips):"
	if found != "" {
		question = "Name or IP address of this machine in your network [" + found + "]:"
	}
	port := strconv.Itoa(int(s.Port))
	urlOf := func(host string) string { return "http://" + net.JoinHostPort(strings.Trim(host, "[]"), port) }
	d.say("This address must not change later, so let your router always give this machine the same one.")
	host, err := d.ask(ctx, question, func(answer string) error {
		if config.CheckEntered("HOLDMAIL_PUBLIC_URL", urlOf(answer)) != nil || strings.Contains(answer, "/") || status.KindOf(urlOf(answer)) != status.LocalNetwork {
			return errors.New("want a private address such as 192.168.1.5, or a name such as pi.local, without a port")
		}
		return nil
	})
	host = cmp.Or(host, found)
	if err != nil || host == "" {
		return err
	}
	if s.containerNetworks != nil {
		published, err := d.ask(ctx, "Port that the host publishes for the relay ["+port+"]:", func(answer string) error {
			return config.CheckEntered("ARCHON_DIDCOMM_PORT", answer)
		})
		if err != nil {
			return err
		}
		port = cmp.Or(published, port)
	}
	if yes, err := d.mayReplace(ctx, s, urlOf(host)); !yes {
		return err
	}
	return d.step(ctx, slices.Concat([]string{"config", "set"}, withOpenPort(s, "HOLDMAIL_PUBLIC_URL="+urlOf(host)))...)
}

// mayReplace asks before another public URL takes the place of one that may have been given out.
func (d *dialogue) mayReplace(ctx context.Context, s state, url string) (bool, error) {
	old := cli.HostOf(s.PublicURL)
	if s.PublicURL == "" || d.hasFailedURL(s) || old == s.OnionName || cli.IsThisMachine(old) || transport.SameRelay(s.PublicURL, url) {
		return true, nil
	}
	d.say("The relay has only one public URL. DIDs and hooks that contain %s may stop working.", s.Endpoint())
	return d.confirm(ctx, "Give that address up?", false)
}

// withOpenPort returns a setting, and with it the one that lets other machines connect if they cannot.
func withOpenPort(s state, setting string) []string {
	if cli.IsThisMachine(s.BindAddress) {
		return []string{setting, listenEverywhere}
	}
	return []string{setting}
}
