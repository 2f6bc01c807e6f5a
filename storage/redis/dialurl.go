package redis

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/gomodule/redigo/redis"
)

// dialURL connects to one server or Sentinel, logs in and selects the database.
func dialURL(ctx context.Context, u url.URL, timeout time.Duration) (redis.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	options := []redis.DialOption{
		redis.DialConnectTimeout(timeout), redis.DialTLSHandshakeTimeout(timeout),
		redis.DialReadTimeout(callTimeout), redis.DialWriteTimeout(writeTimeout),
	}
	if u.Scheme == "unix" {
		if u.User != nil {
			password, _ := u.User.Password()
			options = append(options, redis.DialUsername(u.User.Username()), redis.DialPassword(password))
		}
		return redis.DialContext(ctx, "unix", u.Path, options...)
	}
	c, err := redis.DialURLContext(ctx, u.String(), options...)
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		err = fmt.Errorf("%w (SSL_CERT_FILE can name a file with the authority of the certificate)", err)
	}
	return c, err
}
