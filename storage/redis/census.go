package redis

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
)

// census is what the master says about its replicas. It knows of a new one ten seconds before Sentinel does.
type census struct {
	term *term
	live []string             // addresses, at the last count
	seen map[string]time.Time // when each replica of the last seconds was last live
	ever bool                 // a master has had a replica since the start
}

// A replica that has left is missed for longer than it takes from its promotion until the Sentinels name it. The
// margin is wide if they do not list the replicas, because the count is then the only guard.
const (
	censusMemory   = 4 * time.Second
	unlistedMemory = 30 * time.Second
)

func (c *census) count(t *term, live []string, now time.Time, memory time.Duration) {
	if t != c.term || c.seen == nil {
		c.seen = map[string]time.Time{}
	}
	maps.DeleteFunc(c.seen, func(_ string, at time.Time) bool { return now.Sub(at) > memory })
	for _, replica := range live {
		c.seen[replica] = now
	}
	c.term, c.live, c.ever = t, live, c.ever || len(live) > 0
}

// needed returns how many replicas are live, or have left lately and may have been promoted. A live one counts even if the
// Sentinels have given it up: it would confirm writes in the place of the one that they promote.
func (c *census) needed(givenUp []string) int {
	n := len(c.live)
	for replica := range c.seen {
		if !slices.Contains(c.live, replica) && !slices.Contains(givenUp, replica) {
			n++
		}
	}
	return n
}

// maxLag is the number of seconds since a live replica has reported to its master. It does so once a second.
const maxLag = 2

// liveReplicas returns the addresses in lines such as "slave0:ip=10.0.0.2,port=6379,state=online,offset=14,lag=0".
func liveReplicas(info map[string]string) (live []string) {
	for i := 0; ; i++ {
		line, ok := info["slave"+strconv.Itoa(i)]
		if !ok {
			return live
		}
		replica := map[string]string{}
		for field := range strings.SplitSeq(line, ",") {
			name, value, _ := strings.Cut(field, "=")
			replica[name] = value
		}
		if lag, err := strconv.Atoi(replica["lag"]); err == nil && lag <= maxLag && replica["state"] == "online" {
			live = append(live, addressOf(replica))
		}
	}
}

// countReplicas asks the master how many live replicas it has.
func (s *Store) countReplicas(ctx context.Context) (int, error) {
	c, err := s.connect(ctx)
	if err != nil {
		return 0, err
	}
	defer s.release(c)
	info, err := readInfo(c, "replication")
	if err != nil {
		return 0, s.explain(err)
	}
	live := liveReplicas(info)
	s.noteReplicas(c, live)
	return len(live), nil
}

// noteReplicas enters what the server on c has said, unless it has been replaced.
func (s *Store) noteReplicas(c redis.Conn, live []string) {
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
