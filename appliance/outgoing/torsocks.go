package outgoing

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"net/url"
	"os"
	"path"
	"strconv"
	"strings"
	"sync"
)

// torsocks preloads a library that intercepts libc calls, which a Go program bypasses. This package therefore emulates it:
// while the environment names that library, every Rule behaves as if Torsocks were set.

// maxTorsocksConf is how much of torsocks.conf is read, in bytes.
const maxTorsocksConf = 1 << 20

// processLogin is the login for torsocks --isolate.
var processLogin = sync.OnceValue(func() *url.Userinfo { return url.UserPassword("holdmail", rand.Text()) })

// preloadVariables returns the variables that name the libraries to preload, on Linux and on macOS.
func preloadVariables() []string { return []string{"LD_PRELOAD", "DYLD_INSERT_LIBRARIES"} }

// torsocksLibrary returns the library of torsocks that the environment names, or "".
func torsocksLibrary() string {
	for _, name := range preloadVariables() {
		for _, library := range strings.FieldsFunc(os.Getenv(name), func(r rune) bool { return r == ':' || r == ' ' }) {
			if strings.HasPrefix(path.Base(library), "libtorsocks") {
				return library
			}
		}
	}
	return ""
}

// UnderTorsocks reports whether this process runs under torsocks. It then returns the host and port at which torsocks
// expects Tor, or an error if a setting of torsocks is wrong. No call can leave the local network after such an error.
func UnderTorsocks() (proxy string, under bool, err error) {
	if torsocksLibrary() == "" {
		return "", false, nil
	}
	at, err := torsocksProxy()
	if err != nil {
		return "", true, err
	}
	return at.Host, true, nil
}

// IgnoreTorsocks makes this process and its children call as they would without torsocks.
func IgnoreTorsocks() {
	for _, name := range preloadVariables() {
		_ = os.Unsetenv(name) // cannot fail for these names
	}
}

// inForce returns r with all that torsocks adds to it.
func (r Rule) inForce() Rule {
	r.Torsocks = r.Torsocks || torsocksLibrary() != ""
	r.OnlyTor = r.OnlyTor || r.Torsocks
	return r
}

// torsocksProxy returns the proxy of torsocks, with its login.
func torsocksProxy() (*url.URL, error) {
	conf := readTorsocksConf()
	host := conf.value("TORSOCKS_TOR_ADDRESS", "TorAddress", "127.0.0.1")
	address, err := netip.ParseAddr(host.text)
	if err != nil {
		return nil, host.wrong("an IP address")
	}
	number := conf.value("TORSOCKS_TOR_PORT", "TorPort", "9050")
	port, err := strconv.ParseUint(number.text, 10, 16)
	if err != nil || port == 0 {
		return nil, number.wrong("a port from 1 to 65535")
	}
	at := &url.URL{Host: netip.AddrPortFrom(address, uint16(port)).String()}
	user, password := conf.value("TORSOCKS_USERNAME", "SOCKS5Username", ""), conf.value("TORSOCKS_PASSWORD", "SOCKS5Password", "")
	if conf.value("TORSOCKS_ISOLATE_PID", "IsolatePID", "0").text == "1" {
		at.User = processLogin()
	} else if user.text != "" {
		at.User = url.UserPassword(user.text, password.text)
	}
	return at, nil
}

// torsocksConf is the content of a torsocks.conf.
type torsocksConf struct {
	file    string
	options map[string]string
}

// readTorsocksConf reads the file that torsocks would read. Like torsocks, it takes a file that cannot be read for an empty one.
func readTorsocksConf() torsocksConf {
	conf := torsocksConf{file: cmp.Or(os.Getenv("TORSOCKS_CONF_FILE"), usualTorsocksConf()), options: map[string]string{}}
	f, err := os.Open(conf.file)
	if err != nil {
		return conf
	}
	defer f.Close()
	text, _ := io.ReadAll(io.LimitReader(f, maxTorsocksConf))
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) > 1 { // a comment line is harmless: its key starts with #
			conf.options[words[0]] = words[1]
		}
	}
	return conf
}

// usualTorsocksConf returns the file below the prefix of the library, such as /usr/local, or else the system's.
func usualTorsocksConf() string {
	const system = "/etc/tor/torsocks.conf"
	folder := path.Dir(torsocksLibrary())
	if i := strings.LastIndex(folder, "/lib"); i >= 0 {
		if _, err := os.Stat(folder[:i] + system); err == nil {
			return folder[:i] + system
		}
	}
	return system
}

// torsocksValue is a setting of torsocks, with the name of its source.
type torsocksValue struct{ text, source string }

// value returns a variable, or else an option of the file, or else the default. The flags of torsocks set the variables.
func (c torsocksConf) value(variable, option, usual string) torsocksValue {
	if text := os.Getenv(variable); text != "" {
		return torsocksValue{text, variable}
	}
	return torsocksValue{cmp.Or(c.options[option], usual), option + " in " + c.file}
}

func (v torsocksValue) wrong(want string) error {
	return fmt.Errorf("torsocks asks for Tor, but %s is %.60q: want %s", v.source, v.text, want)
}

// nearResolver returns the resolver for a local name under torsocks. It queries only name servers on the local network. A
// .local name is left to mDNS and the hosts file, so it is never sent to a name server.
func nearResolver(host string) *net.Resolver {
	if strings.HasSuffix(strings.ToLower(strings.TrimSuffix(host, ".")), ".local") {
		return hostsFile()
	}
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, server string) (net.Conn, error) {
		if at, err := netip.ParseAddrPort(server); err != nil || !isOwn(at.Addr()) {
			return nil, errors.New("torsocks allows no name server outside your network: give the name a line in " + hostsPath)
		}
		return new(net.Dialer).DialContext(ctx, network, server)
	}}
}
