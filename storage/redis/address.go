package redis

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/gomodule/redigo/redis"

	"github.com/holdmail/holdmail/storage/engineinfo"
	"github.com/holdmail/holdmail/storage/internal/redisurl"
)

// AddressForm describes the URLs that Open accepts.
const AddressForm = redisurl.Form

// address is where the server is.
type address struct{ redisurl.Address }

// parseAddress parses the URL of a server. No error shows its password.
func parseAddress(text string) (address, error) {
	a, err := redisurl.Parse(text)
	return address{a}, err
}

// Shown returns the URL of a server without its password, or "" if it is not valid. Of the parameters it has only
// the database.
func Shown(url string) string { return engineinfo.ShownRedisURL(url) }

// Warnings returns what the owner should know about the parameters of a URL. It shows none of their values.
func Warnings(url string) []string { return engineinfo.RedisWarnings(url) }

// in returns a URL of a database on the same server, without the user and the password.
func (a address) in(database int) string { return a.Text(redisurl.InDatabase(a.URL, database)) }

// HasKeyPrefix reports whether a URL makes the reference service use keys that this package does not read.
func HasKeyPrefix(url string) bool {
	a, err := parseAddress(url)
	return err == nil && a.Prefixed
}

// WithoutLogin returns a URL of the same database without users and passwords, or "" if url is not valid.
func WithoutLogin(url string) string {
	a, err := parseAddress(url)
	if err != nil {
		return ""
	}
	return a.in(a.Database)
}

// WithLogin returns a URL with the users and passwords of another, if it has none and both name the same server in
// the same way. A command can therefore name a database without a secret.
func WithLogin(text, other string) string {
	a, errA := parseAddress(text)
	b, errB := parseAddress(other)
	if b.Former != "" && a.in(0) != b.in(0) {
		b, errB = parseAddress(b.Former)
	}
	if errA != nil || errB != nil || a.URL.User != nil || a.in(0) != b.in(0) {
		return text
	}
	u := redisurl.InDatabase(a.URL, a.Database)
	options := u.Query()
	addLogin(options, "username", "password", b.URL.User)
	if a.Master != "" {
		addLogin(options, "sentinelUsername", "sentinelPassword", b.Sentinels[0].User)
		addLogin(options, "sentinelUsername", "sentinelPassword", a.Sentinels[0].User) // its own wins
	}
	u.RawQuery = options.Encode()
	return a.Text(u)
}

func addLogin(options url.Values, userName, passwordName string, login *url.Userinfo) {
	if password, _ := login.Password(); login.Username()+password != "" {
		options.Set(userName, login.Username())
		options.Set(passwordName, password)
	}
}

var errSentinel = errors.New("the URL names a Sentinel, which keeps no mail")

// explainSentinel returns errSentinel, with the URL to write instead, if err comes from a Sentinel that the URL names
// as the server. Otherwise it returns err.
func (a address) explainSentinel(ctx context.Context, err error) error {
	if a.Master != "" || !isRefusal(err) && !errors.Is(err, errReplica) {
		return err
	}
	bare := redisurl.InDatabase(a.URL, 0)
	bare.User = nil
	c, errDial := dialURL(ctx, bare, dialTimeout)
	if errDial != nil {
		return err
	}
	defer c.Close()
	timed := withDeadline(ctx, c)
	name, needsLogin := masterName(timed, a.URL.User) // this logs in, if it can
	if !isSentinel(timed) {
		return err
	}
	return fmt.Errorf("%w: write %s", errSentinel, a.behindSentinel(name, needsLogin))
}

// isSentinel reports whether c leads to a Sentinel. Redis reports an unknown command before it asks for a password.
// Valkey 9.1 asks first, so its Sentinel is recognised only after a login.
func isSentinel(c redis.Conn) bool {
	if _, err := c.Do("EXISTS", storeKey); !isUnknown(err) {
		return false
	}
	_, err := c.Do("SENTINEL", "masters")
	return err == nil || isRefusal(err) && !isUnknown(err)
}

// masterName returns the name of the master that a Sentinel watches. It is empty if there are several, or if the
// Sentinel does not tell it.
func masterName(c redis.Conn, user *url.Userinfo) (name string, needsLogin bool) {
	masters, err := redis.Values(c.Do("SENTINEL", "masters"))
	needsLogin = isRefusal(err)
	if needsLogin && logIn(c, user) == nil {
		masters, err = redis.Values(c.Do("SENTINEL", "masters"))
	}
	if err != nil || len(masters) != 1 {
		return "", needsLogin
	}
	master, _ := redis.StringMap(masters[0], nil) // without fields, the name is unknown
	return master["name"], needsLogin
}

// behindSentinel describes the URL in which the server of a is a Sentinel. It shows no secret.
func (a address) behindSentinel(name string, needsLogin bool) string {
	a.Master, a.Hosts = name, redisurl.HostAndPort(a.URL)
	var notes []string
	if name == "" {
		a.Master, notes = "MASTER", append(notes, "MASTER is the name that the Sentinels have for the server")
	}
	if a.URL.Scheme == "unix" {
		a.Hosts, a.URL = "HOST:PORT", url.URL{Scheme: "redis", User: a.URL.User}
	}
	if needsLogin {
		options := a.URL.Query()
		options.Set("sentinelPassword", "PASSWORD")
		a.URL.RawQuery = options.Encode()
	}
	if a.URL.User != nil {
		notes = append(notes, "keep the login before the host if the master needs it")
	}
	text := a.in(a.Database) + " instead"
	if len(notes) > 0 {
		text += " (" + strings.Join(notes, "; ") + ")"
	}
	return text
}
