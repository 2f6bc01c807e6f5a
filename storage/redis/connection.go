package redis

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/holdmail/holdmail/storage/internal/redisurl"
)

// dial connects to the server, checks its configuration, and prepares the store.
func (s *Store) dial(ctx context.Context) (redis.Conn, error) {
	c, err := s.dialMaster(ctx)
	if err != nil {
		return nil, s.address.explainSentinel(ctx, err)
	}
	if err := s.prepare(withDeadline(ctx, c)); err != nil {
		return nil, errors.Join(s.address.explainSentinel(ctx, err), c.Close())
	}
	return c, nil
}

// dialMaster returns a connection that is closed when the Sentinels replace the master, also while it is in use.
func (s *Store) dialMaster(ctx context.Context) (redis.Conn, error) {
	t, err := s.masters.current(ctx)
	if err != nil {
		return nil, err
	}
	c, err := s.address.dialServer(ctx, t.host)
	if err != nil {
		return nil, err
	}
	return termConn{c.(redis.ConnWithTimeout), t, context.AfterFunc(t.ctx, func() { _ = c.Close() })}, nil
}

// termConn is a connection that ends with the term of its master.
type termConn struct {
	redis.ConnWithTimeout
	term   *term
	detach func() bool
}

// Err returns errReplaced from the moment when the term ends.
func (c termConn) Err() error { return cmp.Or(context.Cause(c.term.ctx), c.ConnWithTimeout.Err()) }

// Close closes the connection.
func (c termConn) Close() error {
	c.detach()
	return c.ConnWithTimeout.Close()
}

// checkConnection returns an error if a connection must not be used again. The server may have been restarted, or may
// have become a replica.
func (s *Store) checkConnection(ctx context.Context, c redis.Conn, used time.Time) error {
	if err := c.Err(); err != nil {
		return err
	}
	if time.Since(used) < time.Second && s.since(&s.failedAt) > time.Second && s.since(&s.inspectedAt) < inspectInterval {
		return nil
	}
	_, err := s.inspect(withDeadline(ctx, c))
	return err
}

// recheckConnections makes checkConnection inspect every connection for a second. After a failure, the others have
// probably failed too.
func (s *Store) recheckConnections() { s.stamp(&s.failedAt) }

// isReadOnly reports whether a server has refused a change because it is a replica.
func isReadOnly(err error) bool { return err != nil && strings.Contains(err.Error(), "READONLY ") }

// writeTimeout limits how long sending a command, and then the rest of it, may take.
const writeTimeout = callTimeout / 2

// deadlineConn is a connection whose commands end at a deadline.
type deadlineConn struct {
	redis.Conn
	deadline time.Time
}

func withDeadline(ctx context.Context, c redis.Conn) redis.Conn {
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(callTimeout)
	}
	return deadlineConn{c, deadline}
}

// Do sends a command and returns the reply. After the deadline the connection is closed, because the reply
// could still come.
func (t deadlineConn) Do(command string, args ...any) (any, error) {
	if err := t.Send(command, args...); err != nil {
		return nil, err
	}
	if err := t.Flush(); err != nil {
		return nil, err
	}
	return redis.ReceiveWithTimeout(t.Conn, max(time.Until(t.deadline), time.Millisecond))
}

const (
	dialTimeout = 2 * time.Second

	// sentinelTimeout is short, so that a call can try the next Sentinel after one that is down.
	sentinelTimeout = time.Second
)

var errNoMaster = errors.New("no Sentinel names the master")

// dial connects to the server. Behind Sentinels, that is the one that they name now.
func (a address) dial(ctx context.Context) (redis.Conn, error) {
	host := a.URL.Host
	if a.Master != "" {
		var err error
		if host, err = a.askSentinels(ctx); err != nil {
			return nil, err
		}
	}
	return a.dialServer(ctx, host)
}

// dialServer connects to the server at a host and port.
func (a address) dialServer(ctx context.Context, host string) (redis.Conn, error) {
	u := a.URL
	u.Host = host
	return dialURL(ctx, u, dialTimeout)
}

func (a address) dialSentinel(ctx context.Context, sentinel url.URL) (redis.Conn, error) {
	return dialURL(ctx, sentinel, sentinelTimeout)
}

// askSentinels returns the address of the server from the first Sentinel that knows it.
func (a address) askSentinels(ctx context.Context) (string, error) {
	failed := errNoMaster
	for _, sentinel := range a.Sentinels {
		r, err := a.askOnce(ctx, sentinel)
		if err == nil {
			return r.master, nil
		}
		failed = fmt.Errorf("%w; %s: %w", failed, sentinel.Host, err)
	}
	return "", failed
}

func (a address) askOnce(ctx context.Context, sentinel url.URL) (report, error) {
	c, err := a.dialSentinel(ctx, sentinel)
	if err != nil {
		return report{}, err
	}
	defer c.Close()
	return askSentinel(ctx, c, a.Master)
}

// dialURL connects to one server or Sentinel, logs in and selects the database. The URL is one that parseAddress has made.
func dialURL(ctx context.Context, u url.URL, timeout time.Duration) (redis.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	options := u.Query()
	secure, err := tlsConfig(options)
	if err != nil {
		return nil, err
	}
	network, to, database := "tcp"+strings.TrimPrefix(options.Get("family"), "0"), redisurl.HostAndPort(u), strings.TrimLeft(u.Path, "/0")
	if u.Scheme == "unix" {
		network, to, database = "unix", u.Path, options.Get("db")
	}
	c, err := redis.DialContext(ctx, network, to,
		redis.DialConnectTimeout(timeout), redis.DialTLSHandshakeTimeout(timeout),
		redis.DialReadTimeout(callTimeout), redis.DialWriteTimeout(writeTimeout),
		redis.DialUseTLS(u.Scheme == "rediss"), redis.DialTLSConfig(secure))
	if err != nil {
		return nil, explainCertificate(err)
	}
	if err := greet(withDeadline(ctx, c), u.User, options.Get("connectionName"), database); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// tlsConfig returns the TLS settings of a URL. It reads the file of the authority each time, so that it can be replaced
// while the relay runs.
func tlsConfig(options url.Values) (*tls.Config, error) {
	c, file := &tls.Config{ServerName: options.Get("serverName")}, options.Get("caFile")
	if file == "" {
		return c, nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("reading the caFile of the URL: %w", err)
	}
	c.RootCAs = x509.NewCertPool()
	if !c.RootCAs.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("the caFile of the URL, %s, has no certificate in the PEM format", file)
	}
	return c, nil
}

func explainCertificate(err error) error {
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return fmt.Errorf("%w (the parameter serverName of the URL can give the name in the certificate)", err)
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fmt.Errorf("%w (the parameter caFile of the URL, or SSL_CERT_FILE, can name a file with the authority of the certificate)", err)
	}
	return err
}

// greet sends the first commands on a connection. An empty name and an empty database need none.
func greet(c redis.Conn, user *url.Userinfo, name, database string) error {
	if err := logIn(c, user); err != nil {
		return err
	}
	if name != "" {
		if _, err := c.Do("CLIENT", "SETNAME", name); err != nil && !isRefusal(err) {
			return err
		}
	}
	if database == "" {
		return nil
	}
	if _, err := c.Do("SELECT", database); err != nil {
		return fmt.Errorf("selecting database %s: %w", database, err)
	}
	return nil
}

// logIn sends the user and the password. It accepts a server that needs no password, as ioredis does.
func logIn(c redis.Conn, user *url.Userinfo) (err error) {
	name := user.Username()
	password, _ := user.Password()
	switch {
	case name == "" && password == "":
		return nil
	case name == "":
		_, err = c.Do("AUTH", password)
	case password != "":
		_, err = c.Do("AUTH", name, password)
	default: // one word is a password to redis-cli, and a user without a password to ioredis
		if _, err = c.Do("AUTH", name); isRefusal(err) {
			if _, second := c.Do("AUTH", name, ""); !isRefusal(second) {
				err = second
			}
		}
	}
	if isRefusal(err) && strings.Contains(err.Error(), "without any password configured") {
		return nil
	}
	return err
}

// prepare checks the server on a new connection, selects the database, and makes sure that the store exists.
func (s *Store) prepare(c redis.Conn) error {
	server, err := s.inspect(c)
	if err == nil {
		err = s.selectDatabase(c)
	}
	if err != nil {
		return err
	}
	r, err := run(c, "begin", 0, nil, server.runID, rand.Text())
	if err != nil {
		return err
	}
	if created := r.number(2); created != 0 {
		s.createdMillis.Store(created)
		s.recordEmpty()
	}
	return s.restoreClock(c, r.text(0), r.number(1) == 1)
}
