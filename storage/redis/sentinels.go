package redis

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"

	"github.com/holdmail/holdmail/storage/durable"
)

// sentinel is an address at which the relay asks a Sentinel. One Sentinel can have several: a name in the URL, and the
// address that it announces.
type sentinel struct {
	host     string // host and port
	inURL    bool   // the URL names it; otherwise it is discovered
	id       string // its run id; empty for a named one that has not told it
	answered bool   // it has answered once, perhaps at another address or before a restart of the relay
	last     answer
	events   chan struct{} // a send makes the relay poll it at once
	stop     func()        // ends the polling
}

var errNotAsked = errors.New("it has not answered yet")

func newSentinel(host, id string) *sentinel {
	return &sentinel{host: host, id: id, last: answer{err: errNotAsked}, events: make(chan struct{}, 1)}
}

// counts reports whether s counts towards the majority.
func (s *sentinel) counts() bool { return s.inURL || s.answered }

func (s *sentinel) answers() bool { return s.last.err == nil }

// isPending reports whether the first attempt to ask s has not ended.
func (s *sentinel) isPending() bool { return s.last.err == errNotAsked }

func (s *sentinel) isSame(other *sentinel) bool { return s == other || s.id != "" && s.id == other.id }

// sentinels are the Sentinels in the URL, and then the discovered ones.
type sentinels []*sentinel

func (all sentinels) has(match func(*sentinel) bool) bool { return slices.ContainsFunc(all, match) }

// at returns the Sentinel with an address, or nil.
func (all sentinels) at(host string) *sentinel {
	if i := slices.IndexFunc(all, func(s *sentinel) bool { return s.host == host }); i >= 0 {
		return all[i]
	}
	return nil
}

// voters returns each Sentinel that counts once, at the address with its latest answer.
func (all sentinels) voters() (voters sentinels) {
	for _, s := range all {
		switch i := slices.IndexFunc(voters, s.isSame); {
		case !s.counts():
		case i < 0:
			voters = append(voters, s)
		case s.answers() && (!voters[i].answers() || s.last.asked.After(voters[i].last.asked)):
			voters[i] = s
		}
	}
	return voters
}

// votes returns the last answer of each voter.
func (all sentinels) votes() (votes []answer) {
	for _, s := range all.voters() {
		votes = append(votes, s.last)
	}
	return votes
}

// isMinority reports whether so few Sentinels answer that the others could make a failover without them.
func isMinority(votes []answer) bool {
	answers := 0
	for _, a := range votes {
		if a.err == nil {
			answers++
		}
	}
	return 2*answers < len(votes)
}

// maxDiscovered limits the addresses of Sentinels that the relay asks besides the addresses in its URL.
const maxDiscovered = 32

var errOtherSentinel = errors.New("another Sentinel answers at its address")

// checkIdentity returns errStranger if a discovered address leads to a Sentinel that none has listed there. That one
// may watch another master with the same name.
func (all sentinels) checkIdentity(s *sentinel, id string) error {
	isIt := func(l listedSentinel) bool { return l.id == id && l.host == s.host }
	if s.inURL || id == "" || id == s.id || slices.ContainsFunc(all.listed(), isIt) {
		return nil
	}
	return errOtherSentinel
}

// lists reports whether s answers, and tells which other Sentinels it knows.
func (s *sentinel) lists() bool { return s.answers() && s.last.view.denied == nil }

// listed returns the entries of all Sentinels that answer.
func (all sentinels) listed() (listed []listedSentinel) {
	for _, s := range all {
		if s.answers() {
			listed = append(listed, s.last.view.listed...)
		}
	}
	return listed
}

// mayBeInURL reports whether an id may belong to a Sentinel in the URL that does not tell its own. It would then count
// twice. No Sentinel lists itself.
func (all sentinels) mayBeInURL(id string) bool {
	return all.has(func(s *sentinel) bool { return s.id == "" && s.answers() && !s.last.view.listsID(id) })
}

// discover returns the Sentinels to ask after an answer, and whether some are left out because they are too many.
// known are the Sentinels of the last majority.
func (all sentinels) discover(known []knownSentinel) (next sentinels, tooMany bool) {
	room, mayForget := maxDiscovered, all.mayForget(known)
	for _, s := range all {
		switch {
		case s.inURL:
			next = append(next, s)
		case all.mayBeInURL(s.id):
		case s.answered && (!mayForget || !all.isGone(s)), !s.answered && !all.has((*sentinel).lists):
			next = append(next, s)
			room--
		}
	}
	for _, l := range upFirst(all.listed()) {
		switch {
		case next.at(l.host) != nil || all.mayBeInURL(l.id):
		case room <= 0:
			tooMany = true
		default:
			next = append(next, all.candidate(l))
			room--
		}
	}
	return next, tooMany
}

// isGone reports whether s has failed, and no Sentinel that answers lists it. Sentinels list one until SENTINEL RESET.
func (all sentinels) isGone(s *sentinel) bool {
	return !s.answers() && !s.isPending() && !all.has(func(other *sentinel) bool { return other.answers() && other.last.view.listsHost(s.host) })
}

// mayForget reports whether the lists of the Sentinels that answer show which are gone. In a minority, the list of a
// new Sentinel does not: it may have been cut off since its start.
func (all sentinels) mayForget(known []knownSentinel) bool {
	majority := !isMinority(all.votes())
	return all.has(func(s *sentinel) bool {
		return s.lists() && (majority || slices.ContainsFunc(known, func(k knownSentinel) bool { return k.ID == s.id }))
	})
}

// candidate returns the Sentinel for an entry. One that has moved to another address still counts.
func (all sentinels) candidate(l listedSentinel) *sentinel {
	s := all.at(l.host)
	if s == nil {
		s = newSentinel(l.host, l.id)
	}
	s.id = l.id
	s.answered = all.has(func(other *sentinel) bool { return other.answered && other.isSame(s) })
	return s
}

// upFirst moves the Sentinels that are down to the end, so that they take no place of one that works.
func upFirst(listed []listedSentinel) []listedSentinel {
	var up, down []listedSentinel
	for _, l := range listed {
		if l.down {
			down = append(down, l)
		} else {
			up = append(up, l)
		}
	}
	return append(up, down...)
}

// sentinelFile is the content of Options.SentinelFile. Without it, a relay that starts during a split of the network would
// ignore the Sentinels on the other side. It is not in Redis, because relays may differ in which Sentinels they can reach.
type sentinelFile struct {
	Hosts     string          `json:"hosts"` // the hosts in the URL; the file does not apply to another URL
	Master    string          `json:"master"`
	Sentinels []knownSentinel `json:"sentinels"`
}

// knownSentinel is a Sentinel that has answered.
type knownSentinel struct {
	Host string `json:"host"`
	ID   string `json:"id"`
}

func (all sentinels) known() (known []knownSentinel) {
	for _, s := range all {
		if s.answered {
			known = append(known, knownSentinel{s.host, s.id})
		}
	}
	return known
}

// firstSentinels returns the Sentinels of the URL, and those that have answered before the start.
func (a address) firstSentinels(known []knownSentinel) (all sentinels) {
	for _, u := range a.Sentinels {
		if all.at(u.Host) == nil {
			s := newSentinel(u.Host, "")
			s.inURL = true
			all = append(all, s)
		}
	}
	limit := len(all) + maxDiscovered
	for _, k := range known {
		if all.at(k.Host) == nil && k.ID != "" && len(all) < limit {
			all = append(all, newSentinel(k.Host, k.ID))
		}
		if s := all.at(k.Host); s != nil {
			s.id, s.answered = k.ID, true
		}
	}
	return all
}

// readSentinels returns the Sentinels in a file, if it exists and was written for this address.
func (a address) readSentinels(path string) ([]knownSentinel, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var f sentinelFile
	if err := json.Unmarshal(text, &f); err != nil {
		return nil, fmt.Errorf("reading %s: %w", path, err)
	}
	if f.Hosts != a.Hosts || f.Master != a.Master {
		return nil, nil
	}
	return f.Sentinels, nil
}

func (a address) writeSentinels(path string, known []knownSentinel) error {
	text, err := json.Marshal(sentinelFile{Hosts: a.Hosts, Master: a.Master, Sentinels: known})
	if err != nil {
		return err
	}
	return durable.ReplaceFile(path, append(text, '\n'), 0o600)
}

const sentinelsUnsaved = "the Sentinels cannot be saved, so a restart during a split of the network can lose mail: " +
	"check that the relay can write to its data folder, or name all Sentinels in the URL"

// keepFile writes the known Sentinels whenever they differ from those that are saved, until ctx ends.
func (m *masters) keepFile(ctx context.Context, saved []knownSentinel) {
	for last := false; !last; {
		pause(ctx, askInterval, m.changed)
		last = ctx.Err() != nil
		m.mu.Lock()
		known := m.known
		m.mu.Unlock()
		var err error
		if !slices.Equal(known, saved) {
			err = m.store.address.writeSentinels(m.store.opts.SentinelFile, known)
		}
		if err == nil {
			saved = known
		}
		m.store.warnings.set(sentinelsUnsaved, err)
	}
}

const (
	namedFails = " cannot be used: check that it runs, its password, and the name of the master in the URL. " +
		"If it is gone for good, replace it in the URL"

	discoveredFails = " has stopped answering, and still counts towards the majority: check that it runs, and the network. " +
		"If it is gone for good, send SENTINEL RESET to the others"

	neverAnswered = " has never answered and is ignored, so a split of the network can lose mail: " +
		"check that the relay can reach this address, with the same password and TLS as the others, or name it in the URL by an address that works. " +
		"If it is gone for good, send SENTINEL RESET to the others"

	replicasUnlisted = " does not list the replicas, so the relay relies on the master: allow +sentinel|replicas"

	switchesDenied = " does not tell the relay of a failover, so it notices one up to a second later: allow +subscribe &+switch-master"

	sentinelsUnlisted = "the URL of Redis does not name all Sentinels and the relay may not ask for the others, so a split of the network can lose mail: " +
		"allow +sentinel|sentinels +sentinel|myid, or name all of them. If one is gone for good, send SENTINEL RESET to the others"

	tooManySentinels = "the Sentinels list more Sentinels than the relay asks, so a split of the network can lose mail: " +
		"send SENTINEL RESET to each, so that it forgets those that are gone"
)

// faults returns the warnings about the Sentinels, each with its cause.
func (all sentinels) faults() map[string]error {
	faults := map[string]error{}
	for _, s := range all {
		name := "the Sentinel " + s.host
		switch {
		case s.isPending() || all.mayBeAlias(s):
		case s.answers():
			faults[name+replicasUnlisted] = s.last.unlisted
		case s.inURL:
			faults[name+namedFails] = s.last.err
		case s.answered:
			faults[name+discoveredFails] = s.last.err
		default:
			faults[name+neverAnswered] = s.last.err
		}
	}
	return faults
}

// mayBeAlias reports whether s is a second address of a Sentinel, or may still turn out to be one.
func (all sentinels) mayBeAlias(s *sentinel) bool {
	return !s.inURL && all.has(func(other *sentinel) bool {
		return other.inURL && other.isPending() && !s.answered || other.isSame(s) && (other.inURL || other.answers() && !s.answers())
	})
}

// checkListed returns an error if Sentinels that the relay cannot discover could promote a replica that it has given up.
// With one replica, it gives up none. The caller holds m.mu.
func (m *masters) checkListed() error {
	i := slices.IndexFunc(m.sentinels, func(s *sentinel) bool { return s.answers() && s.last.view.denied != nil })
	if r, n := m.last, len(m.sentinels.voters()); i >= 0 && m.store.opts.Replicas == 0 && r.listed > 1 && r.others >= n {
		return fmt.Errorf("it knows %d of %d: %w", n, r.others+1, m.sentinels[i].last.view.denied)
	}
	return nil
}

// warn replaces the warnings about the Sentinels. The caller holds m.mu.
func (m *masters) warn(tooMany bool) {
	faults := m.sentinels.faults()
	faults[sentinelsUnlisted] = m.checkListed()
	if tooMany {
		faults[tooManySentinels] = fmt.Errorf("it asks %d besides the Sentinels in the URL", maxDiscovered)
	}
	for _, text := range slices.AppendSeq(m.warned, maps.Keys(faults)) {
		m.store.warnings.set(text, faults[text])
	}
	m.warned = slices.Collect(maps.Keys(faults))
}
