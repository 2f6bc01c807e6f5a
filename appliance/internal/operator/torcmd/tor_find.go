package torcmd

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/onion"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/network/torrc"
	"github.com/holdmail/holdmail/appliance/internal/operator/localtor"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/operator/torhost"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/storage/durable"
)

// Site is the Tor and the folder that serve a relay, or are to serve it, with what that Tor says of its configuration.
type Site struct {
	tor   localtor.Tor
	dir   string
	relay config.Config

	meansToHide bool // by relaycli.MeansToHide

	inForce  localtor.Config // zero if unknown is not nil
	unknown  error           // why Tor has not told what is in force
	blockDir string          // the folder in holdmail's block, or ""
}

// Find returns the site of a relay among the Tors that the machine runs as services. With the dir "", it also finds the
// folder. It changes nothing.
func Find(ctx context.Context, relay config.Config, dir string) *Site {
	return findAmong(ctx, localtor.All(), relay, dir)
}

// findAmong prefers the Tor that has the relay's key, then one with holdmail's block, and then the first.
func findAmong(ctx context.Context, tors []localtor.Tor, relay config.Config, dir string) *Site {
	named := relay
	named.OnionName = cmp.Or(relay.OnionName, "future.onion") // Tor is about to create it
	var sites []*Site
	for _, tor := range tors {
		s := &Site{tor: tor, relay: relay, meansToHide: relaycli.MeansToHide(server.TorOf(named))}
		s.ask(ctx)
		s.dir = cmp.Or(dir, s.folderOfName(), s.blockDir, s.DefaultFolder())
		if s.folderOfName() != "" {
			return s
		}
		sites = append(sites, s)
	}
	return sites[max(0, slices.IndexFunc(sites, func(s *Site) bool { return s.blockDir != "" }))]
}

// Folders returns the folders that the machine's Tors may have onion services in. It does not run Tor, which the sandbox
// of the nightly backups would not allow.
func Folders() (all []string) {
	for _, tor := range localtor.All() {
		all = append(all, tor.NamedDirs()...)
	}
	return all
}

func (s *Site) ask(ctx context.Context) {
	s.inForce, s.unknown = s.tor.InForce(ctx)
	s.blockDir = localtor.BlockDir(s.text())
}

// text returns the torrc, or "" if it cannot be read.
func (s *Site) text() string {
	text, _ := durable.TextFile{Path: s.tor.Torrc}.Read()
	return text
}

// folders returns the folders of Tor's onion services. If Tor has not told them, it returns those in its files.
func (s *Site) folders() (all []string) {
	if s.unknown != nil {
		return s.tor.NamedDirs()
	}
	for _, service := range s.inForce.Services {
		all = append(all, service.Dir)
	}
	return all
}

// folderOfName returns the folder from which Tor serves the relay's name, or "".
func (s *Site) folderOfName() string {
	for _, dir := range s.folders() {
		if s.relay.OnionName != "" && nameIn(dir) == s.relay.OnionName {
			return dir
		}
	}
	return ""
}

// DefaultFolder returns a folder that this Tor may create.
func (s *Site) DefaultFolder() string {
	if name := s.tor.Instance(); name != "" {
		return installed.Path("/var/lib/tor-instances/" + name + "/holdmail")
	}
	if s.tor.Torrc == installed.Path(SystemTorrc) {
		return installed.OnionFolder()
	}
	return "/var/lib/tor/holdmail"
}

// Dir returns the folder for the key.
func (s *Site) Dir() string { return s.dir }

// HasKey reports whether the folder has the key of the relay's onion name.
func (s *Site) HasKey() bool {
	return s.relay.OnionName != "" && recovery.OnionName(s.dir) == s.relay.OnionName
}

// isKnown reports whether this Tor is the one that serves the relay, or was set up for that. The block in its torrc may
// be for another relay of the machine.
func (s *Site) isKnown() bool {
	if s.HasKey() || s.folderOfName() != "" {
		return true
	}
	listen := s.relay.Onion.Listen
	if s.unknown != nil {
		return listen != "" && s.blockDir != "" && strings.Contains(s.text(), listen+"\n")
	}
	service, _ := s.service()
	return slices.Contains(service.Targets, localtor.Dialable(listen))
}

// service returns the service that is in force in the folder.
func (s *Site) service() (localtor.Service, bool) {
	i := slices.IndexFunc(s.inForce.Services, func(service localtor.Service) bool { return sameFolder(service.Dir, s.dir) })
	if i < 0 {
		return localtor.Service{}, false
	}
	return s.inForce.Services[i], true
}

// IPv6Only reports whether Tor must do without IPv4. Tests replace it, because they cannot change the machine's routes.
var IPv6Only = torhost.IPv6Only

// wanted returns the service that the relay's settings ask for.
func (s *Site) wanted() torrc.Service {
	return torrc.Service{Dir: s.dir, Target: s.relay.Onion.Listen, Circuits: s.relay.Onion.Circuits, IPv6Only: IPv6Only()}
}

// owner returns the user that Tor runs as, or the zero User if that is unknown.
func (s *Site) owner() torhost.User {
	name := s.inForce.User
	if s.unknown != nil {
		name = cmp.Or(torrc.User(s.text()), torrc.User(s.tor.Defaults()))
	}
	owner, _ := torhost.Lookup(name)
	return owner
}

// name returns the onion name in the folder, with the errors of torhost.ServiceName. The owner and the mode of a folder
// that Tor has accepted are right.
func (s *Site) name() (string, error) {
	if _, accepted := s.service(); accepted {
		if name := nameIn(s.dir); name != "" {
			return name, nil
		}
		if _, err := os.Stat(filepath.Join(s.dir, "hostname")); errors.Is(err, fs.ErrNotExist) {
			return "", torhost.ErrNoName
		}
	}
	return torhost.ServiceName(s.dir, s.owner())
}

// socks returns the proxy for the relay: the stored one, or else a port of this Tor. It does not look for a port that
// answers elsewhere, because that would be another Tor's.
func (s *Site) socks() string {
	if s.relay.TorProxy != "" || len(s.inForce.Socks) == 0 {
		return cmp.Or(s.relay.TorProxy, localtor.DefaultSocks)
	}
	return s.inForce.Socks[0]
}

// nameIn returns the name that Tor has written into a folder, or "".
func nameIn(dir string) string {
	text, _ := os.ReadFile(filepath.Join(dir, "hostname"))
	if name := strings.TrimSpace(string(text)); onion.Valid(name) {
		return name
	}
	return ""
}

func sameFolder(a, b string) bool {
	a, errA := filepath.Abs(a)
	b, errB := filepath.Abs(b)
	return errA == nil && errB == nil && (a == b || paths.Same(a, b))
}
