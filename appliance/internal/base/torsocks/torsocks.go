// Package torsocks finds out whether this process runs under torsocks, and reads its settings. torsocks preloads a library
// that intercepts libc calls, which a Go program bypasses, so package outgoing emulates it.
//
// It makes no connection.
package torsocks

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"io"
	"net/netip"
	"net/url"
	"os"
	"path"
	"strconv"
	"strings"
	"sync"
)

// maxConf is how much of torsocks.conf is read, in bytes.
const maxConf = 1 << 20

// processLogin is the login for torsocks --isolate.
var processLogin = sync.OnceValue(func() *url.Userinfo { return url.UserPassword("holdmail", rand.Text()) })

// preloadVariables returns the variables that name the libraries to preload, on Linux and on macOS.
func preloadVariables() []string { return []string{"LD_PRELOAD", "DYLD_INSERT_LIBRARIES"} }

// library returns the library of torsocks that the environment names, or "".
func library() string {
	for _, name := range preloadVariables() {
		for _, file := range strings.FieldsFunc(os.Getenv(name), func(r rune) bool { return r == ':' || r == ' ' }) {
			if strings.HasPrefix(path.Base(file), "libtorsocks") {
				return file
			}
		}
	}
	return ""
}

// InUse reports whether this process runs under torsocks.
func InUse() bool { return library() != "" }

// Address reports whether this process runs under torsocks. It then returns the host and port at which torsocks
// expects Tor, or an error if a setting of torsocks is wrong. No call can leave the local network after such an error.
func Address() (proxy string, under bool, err error) {
	if !InUse() {
		return "", false, nil
	}
	at, err := Proxy()
	if err != nil {
		return "", true, err
	}
	return at.Host, true, nil
}

// Ignore makes this process and its children call as they would without torsocks.
func Ignore() {
	for _, name := range preloadVariables() {
		_ = os.Unsetenv(name) // cannot fail for these names
	}
}

// Proxy returns the proxy of torsocks, with its login.
func Proxy() (*url.URL, error) {
	conf := readConf()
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

// confFile is the content of a torsocks.conf.
type confFile struct {
	file    string
	options map[string]string
}

// readConf reads the file that torsocks would read. Like torsocks, it takes a file that cannot be read for an empty one.
func readConf() confFile {
	conf := confFile{file: cmp.Or(os.Getenv("TORSOCKS_CONF_FILE"), usualConf()), options: map[string]string{}}
	f, err := os.Open(conf.file)
	if err != nil {
		return conf
	}
	defer f.Close()
	text, _ := io.ReadAll(io.LimitReader(f, maxConf))
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) > 1 { // a comment line is harmless: its key starts with #
			conf.options[words[0]] = words[1]
		}
	}
	return conf
}

// usualConf returns the file below the prefix of the library, such as /usr/local, or else the system's.
func usualConf() string {
	const system = "/etc/tor/torsocks.conf"
	folder := path.Dir(library())
	if i := strings.LastIndex(folder, "/lib"); i >= 0 {
		if _, err := os.Stat(folder[:i] + system); err == nil {
			return folder[:i] + system
		}
	}
	return system
}

// setting is a setting of torsocks, with the name of its source.
type setting struct{ text, source string }

// value returns a variable, or else an option of the file, or else the default. The flags of torsocks set the variables.
func (c confFile) value(variable, option, usual string) setting {
	if text := os.Getenv(variable); text != "" {
		return setting{text, variable}
	}
	return setting{cmp.Or(c.options[option], usual), option + " in " + c.file}
}

func (v setting) wrong(want string) error {
	return fmt.Errorf("torsocks asks for Tor, but %s is %.60q: want %s", v.source, v.text, want)
}
