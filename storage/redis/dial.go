package redis

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"time"

	"github.com/gomodule/redigo/redis"
)

const (
	dialTimeout = 2 * time.Second

	// sentinelTimeout is short, so that a call can try the next Sentinel after one that is down.
	sentinelTimeout = time.Second
)

// dial connects to the server. Behind Sentinels, that is the one that they name now.
func (a address) dial(ctx context.Context) (redis.Conn, error) {
	u := a.url
	if a.master != "" {
		host, err := a.askSentinels(ctx)
		if err != nil {
			return nil, err
		}
		u.Host = host
	}
	return dialURL(ctx, u, dialTimeout)
}

// askSentinels returns the address of the server from the first Sentinel that knows it.
func (a address) askSentinels(ctx context.Context) (string, error) {
	failed := errors.New("no Sentinel names the master")
	for _, sentinel := range a.sentinels {
		host, err := askSentinel(ctx, sentinel, a.master)
		if err == nil {
			return host, nil
		}
		failed = fmt.Errorf("%w; %s: %w", failed, sentinel.Host, err)
	}
	return "", failed
}

func askSentinel(ctx context.Context, sentinel url.URL, master string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, sentinelTimeout)
	defer cancel()
	c, err := dialURL(ctx, sentinel, sentinelTimeout)
	if err != nil {
		return "", err
	}
	defer c.Close()
	host, err := redis.Strings(redis.DoContext(c, ctx, "SENTINEL", "get-master-addr-by-name", master))
	if errors.Is(err, redis.ErrNil) {
		return "", fmt.Errorf("it does not know a master with the name %s", master)
	}
	if err != nil {
		return "", err
	}
	if len(host) != 2 {
		return "", fmt.Errorf("it answers %q", host)
	}
	return net.JoinHostPort(host[0], host[1]), nil
}
