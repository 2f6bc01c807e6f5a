package torcmd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/operator/torhost"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	nameSetting  = "HOLDMAIL_ONION_NAME"
	proxySetting = "ARCHON_DIDCOMM_TOR_PROXY"
)

// relay returns the relay whose settings --write changes. A file in an unusual place belongs to the machine's service
// only if the unit names it: Apply would otherwise derive that service's drop-ins from the settings of another relay.
func (s Setup) relay(ctx context.Context) installed.Relay {
	relay := s.Installation()
	service := relay.AsSystemService()
	if relay.Kind == installed.Other && service.HasService() && strings.Contains(service.Service().Text(ctx), relay.File) {
		return service
	}
	return relay
}

// changeRelay gives the relay its onion name, its proxy and the drop-in for its socket. It does not restart a relay that
// already runs with these changes.
func (s Setup) changeRelay(ctx context.Context, relay installed.Relay, site *Site, name, dropIn string) error {
	target := site.relay.Onion.Listen
	change, differs, err := s.planChange(relay, name, s.socks(site), dropIn)
	if err != nil {
		return err
	}
	files := slices.Sorted(maps.Keys(differs))
	changed := slices.ContainsFunc(files, func(file string) bool { return differs[file] })
	// An earlier run may have been interrupted before the restart.
	outdated := site.managed() && relay.HasService() && (torhost.CheckTarget(target, site.owner()) != nil || !torhost.OpenedSince(target, files...))
	if changed || outdated {
		change.Made = relaycli.Changed(ctx)
		if _, err := relay.Apply(ctx, change); err != nil {
			return err
		}
	}
	for _, file := range files {
		cli.PrintWritten(file, differs[file])
	}
	if changed && !relay.HasService() {
		fmt.Println("now restart the relay to make it read its settings")
	}
	return nil
}

// planChange returns the change, and for each of its files whether that file would differ afterwards.
func (s Setup) planChange(relay installed.Relay, name, socks, dropIn string) (c installed.Change, differs map[string]bool, err error) {
	text, err := durable.TextFile{Path: relay.File}.Read()
	if err != nil {
		return c, nil, err
	}
	c.Set = map[string]string{nameSetting: name}
	if s.Socks != "" || installed.FileVariables(text)[proxySetting] == "" {
		c.Set[proxySetting] = socks
	}
	edited, err := relay.Edit(c.Set)
	if err != nil {
		return c, nil, err
	}
	differs = map[string]bool{relay.File: edited != text}
	if dropIn == "" || relay.Kind != installed.OfSystem || !relay.HasService() {
		return c, differs, nil
	}
	old, err := relay.Service().ReadDropIn(installed.TorDropIn)
	c.DropIns = map[installed.DropIn]string{installed.TorDropIn: dropIn}
	differs[relay.Service().DropInFile(installed.TorDropIn)] = old != dropIn
	return c, differs, err
}
