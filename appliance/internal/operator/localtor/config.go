package localtor

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/network/torrc"
)

// DefaultSocks is where Tor listens for SOCKS unless its configuration says otherwise.
const DefaultSocks = "127.0.0.1:9050"

// Config is what Tor has made of its defaults, its torrc and the files that these include.
type Config struct {
	User      string   // "" if Tor runs as the user who starts it
	DataDir   string   // "" if Tor chooses it; only Try reports it
	Socks     []string // host and port of each fixed TCP port that reaches onion services; those that also reach the Internet come first
	Sandbox   bool     // a reload with an onion service ends Tor
	SingleHop bool     // the onion services connect to their clients from this machine's IP address
	LogFile   string   // "" if Tor logs to no file
	Services  []Service
}

// Service is an onion service.
type Service struct {
	Dir      string   // absolute
	Targets  []string // where port 80 leads: the path of a socket, or host and port
	Circuits bool     // each connection starts with a PROXY header
	options  string   // all of its lines below the folder
}

// Equal reports whether two services have the same folder and the same options.
func (s Service) Equal(other Service) bool { return s.Dir == other.Dir && s.options == other.options }

// parse reads the output of tor --dump-config, which has one option on each line, under its full name.
func parse(dump string) (c Config) {
	var socks []string
	for line := range strings.Lines(dump) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		value = unquote(value)
		switch name {
		case "User":
			c.User = value
		case "DataDirectory":
			c.DataDir = value
		case "SocksPort":
			socks = append(socks, value)
		case "Sandbox":
			c.Sandbox = value == "1"
		case "HiddenServiceSingleHopMode":
			c.SingleHop = value == "1"
		case "Log":
			if _, file, ok := strings.Cut(value, "file "); ok {
				c.LogFile = unquote(file)
			}
		case "HiddenServiceDir":
			dir, _ := filepath.Abs(value) // after an error, the service matches no folder
			c.Services = append(c.Services, Service{Dir: dir})
		default:
			if len(c.Services) > 0 && isOfService(line) {
				c.Services[len(c.Services)-1].set(name, value)
			}
		}
	}
	c.Socks = socksPorts(socks)
	return c
}

func (s *Service) set(name, value string) {
	s.options += name + " " + value + "\n"
	switch name {
	case "HiddenServiceExportCircuitID":
		s.Circuits = strings.EqualFold(value, "haproxy")
	case "HiddenServicePort":
		port := strings.Fields(value + " .")[0]
		if port != "80" {
			return
		}
		target := strings.TrimSpace(strings.TrimPrefix(value, port))
		if path, ok := strings.CutPrefix(target, "unix:"); ok {
			s.Targets = append(s.Targets, unquote(path))
		} else {
			s.Targets = append(s.Targets, withHostAndPort(target, port))
		}
	}
}

func unquote(value string) string {
	if plain, err := strconv.Unquote(value); err == nil {
		return plain
	}
	return value
}

// withHostAndPort completes an address that may lack its host, its port or both.
func withHostAndPort(address, port string) string {
	host := "127.0.0.1"
	if h, p, err := net.SplitHostPort(address); err == nil {
		host, port = h, p
	} else if _, err := strconv.Atoi(address); err == nil {
		port = address
	} else if address != "" {
		host = strings.Trim(address, "[]")
	}
	return Dialable(net.JoinHostPort(host, port))
}

// Dialable returns the address at which a program of this machine reaches a listener, in a form that can be compared.
func Dialable(address string) string {
	host, port, err := net.SplitHostPort(address)
	switch {
	case err != nil:
		return address
	case host == "" || host == "0.0.0.0" || host == "localhost":
		host = "127.0.0.1"
	case host == "::":
		host = "::1"
	}
	return net.JoinHostPort(host, port)
}

// socksPorts returns the addresses in the values of SocksPort that a relay can use.
func socksPorts(values []string) []string {
	if len(values) == 0 {
		return []string{DefaultSocks}
	}
	var forAll, forOnions []string
	for _, value := range values {
		first, flags, _ := strings.Cut(strings.ToLower(strings.Join(strings.Fields(value), " ")), " ")
		has := func(flag string) bool { return slices.Contains(strings.Fields(flags), flag) }
		address := withHostAndPort(first, "9050")
		switch {
		case strings.HasPrefix(first, "unix:"), strings.HasSuffix(first, "auto"), strings.HasSuffix(address, ":0"), has("nooniontraffic"):
		case has("oniontrafficonly"), has("nodnsrequest"):
			forOnions = append(forOnions, address)
		default:
			forAll = append(forAll, address)
		}
	}
	return append(forAll, forOnions...)
}

// maxIncluded limits the files that NamedDirs reads, because they may include each other.
const maxIncluded = 1000

// NamedDirs returns the folders of onion services that the torrc and its included files name. It does not ask Tor, so
// they need not be in force.
func (t Tor) NamedDirs() (dirs []string) {
	files := []string{t.Torrc}
	for i := 0; i < min(len(files), maxIncluded); i++ {
		text, _ := os.ReadFile(files[i]) // a file that cannot be read names nothing
		dirs = append(dirs, torrc.ServiceDirs(string(text))...)
		for _, entry := range entries(string(text)) {
			if name, pattern := option(entry); name == "%include" && pattern != "" {
				pattern = unquote(pattern)
				matches, _ := filepath.Glob(pattern) // a wrong pattern matches nothing
				inFolders, _ := filepath.Glob(filepath.Join(pattern, "[^.]*"))
				files = slices.Concat(files, slices.DeleteFunc(append(matches, inFolders...), func(file string) bool { return slices.Contains(files, file) }))
			}
		}
	}
	return dirs
}
