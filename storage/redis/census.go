package redis

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
)

// census is what the master says about its replicas. It knows of a new one ten seconds before Sentinel does.
type census struct {
	term *term
	peak int       // the most live replicas in the last seconds
	at   time.Time // when there were last so many
	ever bool      // a master has had a replica since the start
}

// A replica that has left is missed for longer than it takes from its promotion until the Sentinels name it. The
// margin is wide if they do not list the replicas, because the count is then the only guard.
const (
	censusMemory   = 4 * time.Second
	unlistedMemory = 30 * time.Second
)

func (c *census) count(t *term, live int, now time.Time, memory time.Duration) {
	if t != c.term || live >= c.peak || now.Sub(c.at) > memory {
		c.peak, c.at = live, now
	}
	c.term, c.ever = t, c.ever || live > 0
}

// maxLag is the number of seconds since a live replica has reported to its master. It does so once a second.
const maxLag = 2

// liveReplicas counts the lines such as "slave0:ip=10.0.0.2,port=6379,state=online,offset=14,lag=0".
func liveReplicas(info map[string]string) (n int) {
	for i := 0; ; i++ {
		line, ok := info["slave"+strconv.Itoa(i)]
		if !ok {
			return n
		}
		_, rest, _ := strings.Cut(line, ",lag=")
		rest, _, _ = strings.Cut(rest, ",")
		if lag, err := strconv.Atoi(rest); err == nil && lag <= maxLag && strings.Contains(line, "state=online") {
			n++
		}
	}
}

// countReplicas asks the master how many live replicas it has.
func (s *Store) countReplicas(ctx context.Context) (live int, err error) {
	c, err := s.connect(ctx)
	if err != nil {
		return 0, err
	}
	defer s.release(c)
	info, err := readInfo(c, "replication")
	if err != nil {
		return 0, s.explain(err)
	}
	live = liveReplicas(info)
	s.noteReplicas(c, live)
	return live, nil
}

// noteReplicas enters what the server on c has said, unless it has been replaced.
func (s *Store) noteReplicas(c redis.Conn, live int) {
	t, r := s.masters.state()
	memory := censusMemory
	if r.unlisted != nil {
		memory = unlistedMemory
	}
	if c.Err() == nil {
		s.replicas.mu.Lock()
		defer s.replicas.mu.Unlock()
		s.replicas.census.count(t, live, time.Now(), memory)
	}
}
