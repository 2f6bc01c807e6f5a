package redis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/holdmail/holdmail/storage"
)

// server is what a server says about itself.
type server struct {
	runID      string // differs after each restart and each failover
	process    string // differs after each restart
	promoted   bool   // it has been a replica
	evicts     string // the maxmemory-policy if it would delete mail, or ""
	durability string
	appendOnly bool          // it writes each change to a file
	syncsAll   bool          // it also syncs that file before it answers
	replicas   []string      // the addresses of its live replicas
	time       time.Time     // the time on its clock; zero if it is unknown
	clockLag   time.Duration // how far its clock is behind the relay's
}

var (
	// errUnsuitable means that the server must be configured differently.
	errUnsuitable = errors.New("this Redis server cannot keep mail")

	// ErrEviction means that the server deletes mail. Options.AcceptEviction allows that.
	ErrEviction = fmt.Errorf("%w: it deletes mail when its memory is full", errUnsuitable)

	errReplica = errors.New("this Redis server is a replica, which accepts no mail")
)

// inspect returns errUnsuitable for a cluster or an old server, and errReplica for a replica. An old master becomes one after
// a failover.
func inspect(c redis.Conn) (server, error) {
	info, err := readInfo(c)
	switch {
	case err != nil:
		return server{}, err
	case isTooOld(info["redis_version"]):
		return server{}, fmt.Errorf("%w: its version is %.20q, and the relay needs Redis 6.2 or newer, or Valkey", errUnsuitable, info["redis_version"])
	case info["cluster_enabled"] == "1":
		return server{}, fmt.Errorf("%w: it is a cluster, which would spread the keys of one mailbox over several machines", errUnsuitable)
	case info["role"] != "master":
		return server{}, errReplica
	case info["loading"] == "1": // until that ends, INFO shows no appendonly
		return server{}, errors.New("this Redis server is still loading its data")
	}
	s := server{runID: info["run_id"] + " " + info["master_replid"], durability: durability(c, info), replicas: liveReplicas(info)}
	if err := c.Err(); err != nil { // a broken connection must not pass for a missing permission
		return server{}, err
	}
	s.process, s.promoted = info["run_id"], strings.Trim(info["master_replid2"], "0") != ""
	s.appendOnly, s.syncsAll = hasAppendOnly(info), s.durability == losesNothing
	if micros, err := strconv.ParseInt(info["server_time_usec"], 10, 64); err == nil {
		s.time = time.UnixMicro(micros)
	}
	if info["maxmemory"] != "0" && info["maxmemory_policy"] != "noeviction" {
		s.evicts = info["maxmemory_policy"]
	}
	return s, nil
}

// isTooOld reports whether a version is below 6.2. A version that is hidden is not.
func isTooOld(version string) bool {
	var major, minor int
	_, err := fmt.Sscanf(version, "%d.%d", &major, &minor)
	return err == nil && (major < 6 || major == 6 && minor < 2)
}

// readInfo returns the fields of some sections of INFO, or of the usual ones.
func readInfo(c redis.Conn, sections ...string) (map[string]string, error) {
	text, err := redis.String(c.Do("INFO", anys(sections)...))
	info := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		info[name] = value
	}
	return info, err
}

// hasAppendOnly reports whether appendonly is on, unless the server has failed to write its first file.
func hasAppendOnly(info map[string]string) bool {
	return info["aof_enabled"] == "1" && (info["aof_last_bgrewrite_status"] != "err" || info["aof_base_size"] != "0")
}

const losesNothing = "a crash of Redis loses nothing"

// durability says in words what a crash of the server loses.
func durability(c redis.Conn, info map[string]string) string {
	if hasAppendOnly(info) {
		switch setting(c, "appendfsync") {
		case "always":
			return losesNothing
		case "everysec":
			return "a crash of Redis can lose the mail of the last second or two"
		case "no":
			return "a crash of the machine of Redis can lose the mail of the last minute"
		}
		return "a crash of Redis can lose the last mail; how much is unknown, because this user cannot read appendfsync"
	}
	switch save, known := lookUp(c, "save"); {
	case !known:
		return "a crash of Redis loses everything since its last snapshot, if it makes any: this user cannot read the setting save"
	case save == "":
		return "none: a crash of Redis loses all mail"
	}
	return "a crash of Redis loses everything since its last snapshot"
}

func setting(c redis.Conn, name string) string {
	value, _ := lookUp(c, name)
	return value
}

// lookUp reads a setting of the server. Users need a permission for that.
func lookUp(c redis.Conn, name string) (value string, known bool) {
	reply, err := redis.Strings(c.Do("CONFIG", "GET", name))
	if err != nil || len(reply) != 2 {
		return "", false
	}
	return reply[1], true
}

// inspectInterval is how often the server is asked whether its configuration has changed.
const inspectInterval = 5 * time.Second

// since returns the time since a moment that stamp has stored. It does not change when the clock is set.
func (s *Store) since(moment *atomic.Int64) time.Duration {
	return time.Since(s.opened) - time.Duration(moment.Load())
}

// stamp stores the present time in moment.
func (s *Store) stamp(moment *atomic.Int64) { moment.Store(int64(time.Since(s.opened))) }

// inspect asks the server about itself, and logs what has changed.
func (s *Store) inspect(c redis.Conn) (server, error) {
	s.stamp(&s.inspectedAt)
	now, err := inspect(c)
	if err != nil {
		return now, err
	}
	s.recordReplicas(c, now.replicas)
	if !now.time.IsZero() {
		now.clockLag = s.opts.Clock.Now().Sub(now.time)
	}
	before := s.replaceServer(&now)
	if before == nil || before.durability != now.durability {
		s.log.Info("Redis keeps the mail", "address", s.address.Shown, "durability", now.durability)
	}
	for _, r := range s.risksOf(&now) {
		if !slices.Contains(s.risksOf(before), r) {
			s.log.Warn(r.Text+": "+r.Remedy, "address", s.address.Shown)
		}
	}
	if now.evicts != "" && (before == nil || before.evicts != now.evicts) {
		s.log.Error("Redis deletes mail when its memory is full: set maxmemory-policy to noeviction", "address", s.address.Shown, "maxmemory-policy", now.evicts)
	}
	return now, nil
}

// checkEviction returns ErrEviction if the server deletes mail when its memory is full.
func (s *Store) checkEviction() error {
	found := s.server.Load()
	if found == nil || found.evicts == "" || s.opts.AcceptEviction {
		return nil
	}
	return fmt.Errorf("%w, because its maxmemory-policy is %s: set that to noeviction", ErrEviction, found.evicts)
}

// refuseIfEvicting returns storage.ErrUnavailable while the server would delete mail. Its configuration may change at
// any time.
func (s *Store) refuseIfEvicting(ctx context.Context) error {
	if s.checkEviction() == nil {
		return nil
	}
	c, err := s.connect(ctx) // inspects the server again
	if err != nil {
		return err
	}
	s.release(c)
	if err := s.checkEviction(); err != nil {
		return fmt.Errorf("%w: %w", storage.ErrUnavailable, err)
	}
	return nil
}

// Durability says in words what a crash of the server or a failover loses.
func (s *Store) Durability() string {
	found := s.server.Load()
	if found == nil {
		return "unknown until Redis can be reached"
	}
	text := found.durability
	if failover := s.describeFailover(); failover != "" {
		text += "; " + failover
	}
	if found.evicts != "" {
		text += "; Redis deletes mail when its memory is full"
	}
	return text
}

// unsyncedSlack is longer than most machines without a clock of their own are switched off.
const unsyncedSlack = 30 * 24 * time.Hour

// clockSlack returns how much longer than necessary Redis must keep new mail. Redis would delete it too early
// if its clock was late at the deposit and is set right later. That happens on machines without a battery for
// the clock, in the first minutes after they start.
func (s *Store) clockSlack() time.Duration {
	if !s.opts.Clock.Synced() {
		return unsyncedSlack
	}
	if found := s.server.Load(); found != nil && found.clockLag > time.Minute {
		return found.clockLag
	}
	return 0
}
