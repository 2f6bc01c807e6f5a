package engine

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/migration"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/table"
	"github.com/holdmail/holdmail/systemd"
)

// maxFormer is how many former stores a relay remembers.
const maxFormer = 8

// Remember records the store that a relay has opened, and returns what finds mail in its former stores. Call it before
// the first deposit. It reads no other store, and only logs an error.
func Remember(c config.Config, opened Stores, log *slog.Logger) *LeftBehind {
	l := &LeftBehind{config: c, log: log, record: newRecord(c), store: migration.Store{Table: table.Table{Rows: opened.Rows}}}
	l.figures, l.arrivals, l.clock = opened.Figures, opened.arrivals, opened.clock
	l.boot = l.now().Add(-l.clock.Elapsed())
	switch s := opened.Figures.(type) {
	case *bolt.Store:
		l.store.Mail, l.store.Hooks = s.Transfer(), s.Hooks()
		l.record.Current.Origin, _ = s.Transfer().Origin(context.Background()) // a file always has one
		l.atStart.Envelope, l.atStart.Delivery, _ = s.Transfer().Newest()      // without them, no mail counts as copied
	case *redis.Store:
		l.store.Mail, l.store.Hooks = s.Transfer(), s.Hooks()
	}
	all := readRecords(c)
	past := pastOf(l.record, all, c)
	for _, earlier := range all {
		if l.record.sameRelay(earlier, c.StateFolder) {
			l.record.Replaced = append(l.record.Replaced, earlier.Replaced...)
		}
	}
	l.record.follow(past, c, l.now())
	var before usedStore
	if i := slices.IndexFunc(past, l.record.Current.is); i >= 0 && c.Engine != "memory" {
		before = past[i]
		_ = l.compare(context.Background(), before) // a file that cannot be read is a problem of its own
	}
	if file, ok := l.store.Mail.(*bolt.Transfer); ok && c.Engine == "bolt" {
		l.compareCopies(context.Background(), file, before)
		l.lookForMail(context.Background())
	}
	l.publishLost()
	if c.Engine == "memory" && len(l.record.Former)+len(l.record.Replaced) == 0 { // such a relay needs no file
		l.saved = l.record.text()
		return l
	}
	if systemd.Managed() && c.StateFolder != "" {
		_ = os.Mkdir(serviceFolder(c), 0o700) // for the machine's service, systemd has done that
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.save() {
		l.record.removeReplaced(all, c.StateFolder)
	}
	return l
}

// pastOf returns the stores that the relay of r has used.
func pastOf(r record, all []record, c config.Config) (past []usedStore) {
	for _, earlier := range all {
		if r.sameRelay(earlier, c.StateFolder) {
			past = slices.Concat(past, []usedStore{earlier.Current}, earlier.Former)
		}
	}
	if past == nil {
		return notedStores(c, r.Current.TTL)
	}
	return past
}

// notedStores returns the stores that a version without records has left traces of. The default data folder may have the
// traces of another relay, so only a relay with a settings file believes them.
func notedStores(c config.Config, ttl time.Duration) (all []usedStore) {
	if c.DataFolder == c.StateFolder && c.File == "" {
		return nil
	}
	last, literal := relayfile.LastStore(c.DataFolder), ""
	if c.File != "" {
		literal = relayfile.LiteralFolder(c.StateFolder)
	}
	if url := redis.WithoutLogin(last); !filepath.IsAbs(last) && last != "" && url != "" {
		all = append(all, usedStore{Engine: "redis", Name: last, URL: url, TTL: ttl})
	}
	for _, folder := range []string{c.DataFolder, literal} {
		if _, err := os.Stat(filepath.Join(folder, config.DatabaseName)); err == nil && filepath.IsAbs(folder) {
			all = append(all, usedStore{Engine: "bolt", Name: folder, TTL: ttl})
		}
	}
	return all
}

// follow gives a new record its past.
func (r *record) follow(past []usedStore, c config.Config, now time.Time) {
	r.Current.First = now
	var shared *positions
	if i := slices.IndexFunc(past, r.Current.is); i >= 0 {
		before := past[i]
		r.Current.First, shared = before.First, before.Shared
		if r.Current.Engine == "redis" { // these values hold until the server has answered
			r.Current.Origin, r.Current.Created, r.Current.URL = before.Origin, before.Created, before.URL
		}
	}
	noted := relayfile.LastStore(c.DataFolder)
	for _, u := range past {
		if u.Engine == "memory" || u.is(r.Current) || slices.ContainsFunc(r.Former, u.is) || len(r.Former) == maxFormer {
			continue
		}
		if u.Left.IsZero() {
			u.Left = now
			if u.Origin == r.Current.Origin && u.Origin != (storage.Origin{}) {
				u.Copied = noted == u.Name
				if !u.First.IsZero() && r.Current.First.Equal(now) { // a copy has the mail of its original
					r.Current.First = u.First
				}
				if !u.Copied { // a relay that goes back and forth between two copies has parted them earlier
					u.Shared = shared
				}
			}
		}
		r.Former = append(r.Former, u)
	}
}

// record is what one start of a relay tells the next about its stores. The relays of a user share the folder of these files.
type record struct {
	Address    string `json:"address"`
	File       string `json:"file,omitempty"` // the settings file; empty if a flag or the environment sets the address
	DataFolder string `json:"dataFolder"`
	Socket     string `json:"socket,omitempty"`     // the operator's socket
	Overridden bool   `json:"overridden,omitempty"` // a flag or the environment names the store

	Current usedStore   `json:"current"`
	Former  []usedStore `json:"former,omitempty"` // the earlier stores that may have mail, the latest first
	// Replaced has the stores that had mail when others took their places, the latest first.
	Replaced []replacedStore `json:"replaced,omitempty"`

	path  string
	saved time.Time
}

// usedStore is a store that a relay has used.
type usedStore struct {
	Engine string         `json:"engine"`
	Name   string         `json:"name"`          // the result of config.Config.Store
	URL    string         `json:"url,omitempty"` // the database in Redis, without users and passwords
	Origin storage.Origin `json:"origin,omitzero"`
	TTL    time.Duration  `json:"ttl"` // the longest TTL of its mail and deliveries
	progress

	First time.Time `json:"first,omitzero"` // the first start with it, or with the store that it is a copy of
	Left  time.Time `json:"left,omitzero"`  // the first start without it
	// Created is when a store in Redis was begun, by the clock of its server. It is zero if release 6 or an earlier one did that.
	Created time.Time `json:"created,omitzero"`
	// MailUntil is when its last mail expires. It is zero if the store is Empty, or if that is unknown.
	MailUntil time.Time `json:"mailUntil,omitzero"`
	Empty     bool      `json:"empty,omitempty"`
	// Lost is when the relay has found this store new, in the place of another. The report of that ends at LostUntil.
	Lost      time.Time `json:"lost,omitzero"`
	LostUntil time.Time `json:"lostUntil,omitzero"`
	// Counted means that the relay has reported the mail of this former store. Device is the disk that its folder was on.
	Counted bool   `json:"counted,omitempty"`
	Device  uint64 `json:"device,omitempty"`
	// Earlier has the stores that were in its place, the latest first.
	Earlier []storage.Origin `json:"earlier,omitempty"`
	// Shared is how far it is the same as another file, if one of the two is a copy of the other.
	Shared *positions `json:"shared,omitempty"`
	Copied bool       `json:"copied,omitempty"` // its whole folder was copied to that of the next store
}

// positions has the position of an envelope and that of a delivery in a file.
type positions struct {
	Envelope uint64 `json:"envelope"`
	Delivery uint64 `json:"delivery"`
}

const (
	maxRecordBytes = 64 << 10
	// manyRecords is the number of records from which those without a data folder are removed.
	manyRecords = 32
)

// newRecord returns the record of a relay with the settings c, without its past.
func newRecord(c config.Config) record {
	r := record{
		Address: net.JoinHostPort(c.BindAddress, strconv.Itoa(int(c.Port))), DataFolder: c.DataFolder, Socket: c.ControlSocket,
		Overridden: overrides(c, "HOLDMAIL_DATA", "ARCHON_DIDCOMM_DB", "ARCHON_REDIS_URL"),
		Current:    usedStore{Engine: c.Engine, Name: c.Store(), TTL: max(c.MessageTTL, c.OwnerTTL, c.Webhook.TTL)},
	}
	if !overrides(c, "ARCHON_DIDCOMM_PORT", "ARCHON_BIND_ADDRESS") {
		r.File = c.File
	}
	if c.Engine == "redis" {
		r.Current.URL = redis.WithoutLogin(c.RedisURL)
	}
	return r
}

// overrides reports whether a flag or the environment sets one of the named settings.
func overrides(c config.Config, names ...string) bool {
	return slices.ContainsFunc(c.Settings, func(s config.Setting) bool {
		return slices.Contains(names, s.Name) && (s.From == config.FromFlag || s.From == config.FromEnvironment)
	})
}

// sameRelay reports whether two records are of one relay. The default data folder says so only of relays whose mail is in it.
func (r record) sameRelay(other record, defaultFolder string) bool {
	ownFolder := r.DataFolder != defaultFolder || r.Current.Engine == "bolt" && other.Current.Engine == "bolt"
	return r.Address == other.Address || r.File != "" && r.File == other.File || ownFolder && r.DataFolder != "" && r.DataFolder == other.DataFolder
}

// is reports whether u and other are one store. It also knows a folder by another name.
func (u usedStore) is(other usedStore) bool {
	if u.Engine != "bolt" || other.Engine != "bolt" || u.Name == other.Name {
		return u.Name == other.Name
	}
	first, errFirst := os.Stat(u.Name)
	second, errSecond := os.Stat(other.Name)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}

// in returns c with this store. A Redis server gets the password in c only if c names the same server.
func (u usedStore) in(c config.Config) config.Config {
	c.Engine = u.Engine
	if u.Engine == "redis" {
		c.RedisURL = redis.WithLogin(u.URL, c.RedisURL)
	} else {
		c.DataFolder = u.Name
	}
	return c
}

// LastStore returns c with the store and the operator's socket of the relay's last start, unless that store is the one
// that c names. A store that a flag or the environment has named is unknown to a caller without them.
func LastStore(c config.Config) (config.Config, bool) {
	now := newRecord(c)
	for _, r := range readRecords(c) {
		if now.sameRelay(r, c.StateFolder) && !r.Current.is(now.Current) && r.Current.Engine != "memory" && (now.Overridden || !r.Overridden) {
			c.ControlSocket = r.Socket
			return r.Current.in(c), true
		}
	}
	return c, false
}

// serviceFolder returns the folder in which a service has its records. It is beside the default data folder, so that a disk
// that is mounted there does not hide it.
func serviceFolder(c config.Config) string { return c.StateFolder + "-records" }

// recordFolders returns where the records may be, the best place first. The data folder is for a relay that cannot write to
// the default one, as in a container.
func recordFolders(c config.Config) (all []string) {
	if _, err := os.Stat(serviceFolder(c)); err == nil && c.StateFolder != "" {
		all = []string{filepath.Join(serviceFolder(c), relayfile.StoresName)}
	}
	for _, folder := range []string{c.StateFolder, c.DataFolder} {
		if folder != "" {
			all = append(all, filepath.Join(folder, relayfile.StoresName))
		}
	}
	return slices.Compact(all)
}

// readRecords returns the records of all relays that it can read, the latest first: an earlier release may have run in
// between, with its record in another folder. Root may be reading, so it opens only small, plain files.
func readRecords(c config.Config) (all []record) {
	for _, folder := range recordFolders(c) {
		entries, _ := os.ReadDir(folder)
		for _, e := range entries {
			stat, err := e.Info()
			if err != nil || !stat.Mode().IsRegular() || stat.Size() > maxRecordBytes || !strings.HasSuffix(e.Name(), ".json") {
				continue
			}
			r := record{path: filepath.Join(folder, e.Name()), saved: stat.ModTime()}
			if text, err := os.ReadFile(r.path); err == nil && json.Unmarshal(text, &r) == nil && r.Current.Name != "" {
				all = append(all, r)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b record) int { return b.saved.Compare(a.saved) })
	return all
}

// saveRecord writes the record of the relay at an address to the first folder that takes it, unless the file has that text
// already.
func saveRecord(c config.Config, address string, text []byte) (path string, err error) {
	name := fmt.Sprintf("%.8x.json", sha256.Sum256([]byte(address)))
	for _, folder := range recordFolders(c) {
		path := filepath.Join(folder, name)
		failure := writeIfChanged(path, text)
		if failure == nil {
			return path, nil
		}
		err = cmp.Or(err, failure)
	}
	return "", err
}

// text returns the record as it is saved.
func (r *record) text() []byte {
	text, _ := json.Marshal(r) // only a time after the year 9999 could fail, and the next start leaves out an empty file
	return text
}

func writeIfChanged(path string, text []byte) error {
	if saved, err := os.ReadFile(path); err == nil && slices.Equal(saved, text) {
		return nil
	}
	if err := durable.MakeFolder(filepath.Dir(path)); err != nil {
		return err
	}
	return durable.ReplaceFile(path, text, 0o600)
}

// removeReplaced removes the other records of this relay and, if there are many, those whose data folder is gone.
func (r record) removeReplaced(all []record, defaultFolder string) {
	for _, other := range all {
		replaced := r.sameRelay(other, defaultFolder)
		if !replaced && len(all) >= manyRecords {
			_, err := os.Stat(other.DataFolder)
			replaced = errors.Is(err, fs.ErrNotExist)
		}
		if replaced && other.path != r.path {
			_ = os.Remove(other.path) // the next start tries again
		}
	}
}
