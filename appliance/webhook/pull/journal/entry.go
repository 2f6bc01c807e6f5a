package journal

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// State is what became of a delivery at one target.
type State string

const (
	Waiting  State = "waiting"  // it waits for its turn, or for the next try
	Accepted State = "accepted" // the target has accepted it
	Refused  State = "refused"  // the target has refused it permanently
	SetAside State = "aside"    // the target has failed for too long or redirected it, its signature is wrong, or its hook is gone
	Repeat   State = "repeat"   // it is withheld in favour of another delivery of the same event

	Skipped    State = "skipped"    // it is withheld, because it does not pass the filter of its hook, or is too old for it
	Superseded State = "superseded" // a newer event has replaced it: its hook wants only the latest, or it is an outdated push
	Dropped    State = "dropped"    // the owner has ended its tries
)

// MaxDigests is how many digests a delivery may have.
const MaxDigests = 9

// Entry is a delivery in the log, without its request.
type Entry struct {
	Number   uint64    `json:"number"`   // Save numbers the deliveries in the order in which they came
	ID       string    `json:"id"`       // the relay has chosen it
	Received time.Time `json:"received"` // when the relay has received it
	Arrived  time.Time `json:"arrived"`  // when it came to this computer
	// Signed is the time in its signature, if that has taken the place of Received because the relay's clock was wrong.
	Signed   time.Time `json:"signed,omitzero"`
	HookHash string    `json:"hookHash"`
	Hook     string    `json:"hook"`   // the name of the hook
	Method   string    `json:"method"` // the method of the request
	Path     string    `json:"path"`   // the path and the query below the URL of the hook
	Size     int64     `json:"size"`   // the size of the body in bytes
	// Digests identify the request: the ledger remembers for each of them which targets had it.
	Digests [][32]byte `json:"digests,omitempty"`
	// Event is the element of Digests that proves deliveries to belong to one event, or zero. Verbatim means that the sender
	// does not sign each resend anew, so that a resend looks like a copy. A delivery that was refused for its path may have an
	// Event and no Digests.
	Event    [32]byte `json:"event,omitzero"`
	Verbatim bool     `json:"verbatim,omitempty"`
	Targets  []Target `json:"targets"` // the first target's response goes to the sender
	// Verified names the sender whose signature the request has, if that was checked. Unverified means that the
	// request has failed that check.
	Verified   string `json:"verified,omitempty"`
	Unverified bool   `json:"unverified,omitempty"`
	// Type is the type of the event, if its hook names a sender that has types.
	Type string `json:"type,omitempty"`
	// Age is how old the event was at the time Fetched, which is by this computer's clock. Both are zero unless its hook had a
	// maximum age then.
	Age     time.Duration `json:"age,omitempty"`
	Fetched time.Time     `json:"fetched,omitzero"`
	// Trial is the token of an event of holdmail hook test.
	Trial string `json:"trial,omitempty"`
	// Challenge marks a sender's check of the URL. Answered means that the program's answer to it was in time for the sender.
	Challenge bool `json:"challenge,omitempty"`
	Answered  bool `json:"answered,omitempty"`

	// Sealed is the request as the relay sealed it. Only a new entry needs it, and methods
	// that return entries leave it out.
	Sealed []byte `json:"-"`
	// LogBytes is what the delivery takes in the log. A new entry has 0 until it is read from the journal.
	LogBytes int64 `json:"-"`

	sealedBytes int // the length of Sealed, once Save has dropped that; 0 in an entry that was read
}

// Target is what became of a delivery at one target.
type Target struct {
	To      string        `json:"to"` // a URL, perhaps with a password; "" is the default target of pull
	State   State         `json:"state"`
	Status  int           `json:"status,omitempty"` // the status of the last response; 0 before the first
	Error   string        `json:"error,omitempty"`  // the error of the last try
	Answer  string        `json:"answer,omitempty"` // the start of the last response, unless the target accepted the delivery
	Tries   int           `json:"tries,omitempty"`
	LastTry time.Time     `json:"lastTry,omitzero"`
	NextTry time.Time     `json:"nextTry,omitzero"`  // when its pause ends; zero before a first try
	Took    time.Duration `json:"took,omitempty"`    // how long the last try took
	Failing time.Duration `json:"failing,omitempty"` // the time since the first failed try, without outages and the time in which pull did not run
	Marked  bool          `json:"marked,omitempty"`  // it is handed over as a repeat; with the state Repeat, a replay has preferred another delivery
	Extra   bool          `json:"extra,omitempty"`   // the hook lacks this target, and the owner chose it for this delivery
	// RetryAfter is the pause from LastTry that the target has asked for.
	RetryAfter time.Duration `json:"retryAfter,omitempty"`
	// Default is a checksum of what the default target was when this pause began, or 0.
	Default uint32 `json:"default,omitempty"`
	// Outdated means that the script has accepted a later push to a ref of this one.
	Outdated bool `json:"outdated,omitempty"`
	// Known means that the target had this request or an equal one before. It stays known if the
	// target refuses it this time.
	Known bool `json:"known,omitempty"`
	// Alike means that if the target refuses this event, only the first digest stays known, so that the sender's resend can get
	// through. It is set if the target had another event with that digest, or if the sender never repeats these signed bytes.
	Alike bool `json:"alike,omitempty"`
	// Chosen means that the owner has replayed the delivery by its id, so that it is handed over even if it is old or does
	// not pass the filter.
	Chosen bool `json:"chosen,omitempty"`
	// Superseded counts the older events that this one has taken the place of.
	Superseded int `json:"superseded,omitempty"`
	// Stderr is the end of what the program wrote to its standard error in the last try.
	Stderr string `json:"stderr,omitempty"`
	// Stdout is the same for its standard output.
	Stdout string `json:"stdout,omitempty"`
	// Cut says of which of these texts the log has only a part.
	Cut Cut `json:"cut,omitzero"`
	// Exited means that a script has ended by itself in the last try, with ExitCode.
	Exited   bool `json:"exited,omitempty"`
	ExitCode int  `json:"exitCode,omitempty"`
	// KeptBack means that Stdout is the output of a script whose hook did not pass it on to senders.
	KeptBack bool `json:"keptBack,omitempty"`
	// Running is when the current try began, as set by Journal.SetRunning. It is not saved.
	Running time.Time `json:"running,omitzero"`
	// Started is saved before a script runs, and cleared with its result. If it is still set when the journal is reopened, the
	// run is reported as an interrupted try.
	Started time.Time `json:"started,omitzero"`
	// Due is saved before a web server gets the delivery, and cleared with its result. If it is still set when the journal is
	// reopened, the target is Marked instead.
	Due bool `json:"due,omitempty"`
	// CutShort counts the most recent consecutive tries that were interrupted because pull stopped or was killed.
	CutShort int `json:"cutShort,omitempty"`
	// Failure is the error from before a replay, for a delivery with an Age. If the delivery is too old for another try,
	// it is set aside with this cause instead of being skipped.
	Failure string `json:"failure,omitempty"`
	// Retry is the id of the sender's latest resend that was withheld while this delivery waited.
	Retry string `json:"retry,omitempty"`
	// MadeUpBy is the number of the delivery that makes up for this failure, as package history finds it. It is not saved.
	MadeUpBy uint64 `json:"madeUpBy,omitempty"`
}

// Cut marks the texts of a Target that were too long for the log.
type Cut struct {
	Answer bool `json:"answer,omitempty"` // its end is missing
	Stderr bool `json:"stderr,omitempty"` // its start is missing
	Stdout bool `json:"stdout,omitempty"` // its start is missing
}

// Failed reports whether the target refused the delivery, or it was set aside.
func (t Target) Failed() bool { return t.State == Refused || t.State == SetAside }

// killed returns the target after a run that has left no result.
func (t Target) killed() Target {
	t.Tries, t.CutShort, t.Marked = t.Tries+1, t.CutShort+1, true
	t.LastTry, t.Started, t.NextTry = t.Started, time.Time{}, time.Time{}
	t.Status, t.Took, t.Answer, t.Stdout, t.Stderr, t.KeptBack = 0, 0, "", "", "", false
	t.Cut, t.Exited, t.ExitCode = Cut{}, false, 0
	t.Error = "the run was cut short: pull was killed, or the computer went down"
	return t
}

// Again returns the target with the delivery waiting for it once more, marked as a repeat.
func (t Target) Again() Target {
	return Target{
		To: t.To, State: Waiting, Marked: true, Known: t.hasHadEvent(),
		Alike: t.Alike, Extra: t.Extra, Superseded: t.Superseded, Started: t.Started, Due: t.Due, Retry: t.Retry, Outdated: t.Outdated,
	}
}

// hasHadEvent reports whether the target has had the event, or a newer one in its place.
func (t Target) hasHadEvent() bool {
	withheldOnArrival := t.State == Repeat && !t.Marked
	return t.Known || t.State == Accepted || t.State == Superseded || withheldOnArrival
}

// IsVisit reports whether a browser or a link preview may have made the request: it is a GET, HEAD or OPTIONS without a
// checked signature.
func (e *Entry) IsVisit() bool {
	return e.Verified == "" && (e.Method == "GET" || e.Method == "HEAD" || e.Method == "OPTIONS")
}

// IsStray reports whether a delivery that has failed at a target looks like the request of a browser, a link preview
// or a scanner.
func (e *Entry) IsStray(t Target) bool {
	if e.Unverified {
		return signature.IsMissing(t.Error)
	}
	hasWrongPath := t.State == Refused && t.Tries == 0
	isClientError := t.Status >= 400 && t.Status < 500
	hasEventInQuery := strings.Contains(e.Path, "?") && !isClientError // some senders put their events there
	isBrowsed := e.IsVisit() && !hasEventInQuery
	return hasWrongPath || isBrowsed
}

// Waits reports whether the delivery waits for a target.
func (e *Entry) Waits() bool { return e.has(Waiting) }

// Failed reports whether a target refused the delivery, or it was set aside.
func (e *Entry) Failed() bool { return slices.ContainsFunc(e.Targets, Target.Failed) }

// Failing reports whether the delivery waits for a target that has failed or cannot be reached.
func (e *Entry) Failing() bool {
	return slices.ContainsFunc(e.Targets, func(t Target) bool { return t.State == Waiting && (t.Tries > 0 || t.Error != "") })
}

// targetsOf returns the targets as the ledger records them for one of the digests.
func (e *Entry) targetsOf(digest [32]byte) []Target {
	targets := slices.Clone(e.Targets)
	isSignedAnew := e.Event != [32]byte{} && !e.Verbatim
	provesCopy := slices.Index(e.Digests, digest) == 0 && digest != e.Event
	sharedWithResends := isSignedAnew && !provesCopy
	for i, t := range targets {
		outlastsFailure := t.Alike && digest == e.Digests[0]
		targets[i].Known = t.Known || outlastsFailure
		if t.State == Dropped && sharedWithResends { // the owner dropped only this delivery, so a newly signed resend may run
			targets[i].State = Refused
		}
	}
	return targets
}

// withholdsRepeats reports whether the ledger keeps equal requests from the target.
func (t Target) withholdsRepeats() bool {
	return t.Known || t.State == Waiting || t.State == Accepted || t.State == Superseded || t.State == Dropped
}

// latestDate returns the later of Received and Signed. The ledger must detect replays dated up to that time.
func (e *Entry) latestDate() time.Time { return times.Later(e.Received, e.Signed) }

// sizeInLog returns what an entry with its sealed request takes in the log. It looks the request up only if it must, because
// that brings the request's pages into memory.
func (e *Entry) sizeInLog(requests tree, key []byte) int64 {
	size := RecordBytes + e.sealedBytes
	if e.sealedBytes == 0 {
		size += len(requests.get(key))
	}
	for _, t := range e.Targets {
		size += base64.StdEncoding.EncodedLen(len(t.Stderr) + len(t.Stdout))
	}
	return int64(size)
}

// isRepeat reports whether all targets have had an equal request. Its digests then need no update in the ledger.
func (e *Entry) isRepeat() bool {
	return !slices.ContainsFunc(e.Targets, func(t Target) bool { return t.State != Repeat })
}

func (e *Entry) has(s State) bool {
	return slices.ContainsFunc(e.Targets, func(t Target) bool { return t.State == s })
}

// A record in the log describes a delivery. It has a head that can be read without the key,
// and then the encrypted entry.
//
//	1 if the delivery waits, 2 if a target refused it or it was set aside, or 0
//	time of arrival, in Unix milliseconds
//	bytes that the delivery takes in the log
//	number of the hook
const headSize = 1 + 8 + 8 + 4

// RecordBytes is the size of a usual record, which the log counts for each delivery besides its request.
const RecordBytes = 600

// maxTextBytes limits a path, an error or a response.
const maxTextBytes = 300

var errRecord = errors.New("the key is another one, or the record is damaged")

type head struct {
	waits, failed bool
	otherKey      bool // it waits for another pairing key, and counts as failed; only Journal.head sets this
	arrived       time.Time
	bytes         int64
	hook          uint32
}

// headOf returns the head of an entry that takes the given number of bytes in the log.
func headOf(e *Entry, bytes int64) head {
	return head{waits: e.Waits(), failed: !e.Waits() && e.Failed(), arrived: e.Arrived, bytes: bytes, hook: hookNumber(e.HookHash)}
}

func parseHead(record []byte) (h head) {
	if len(record) < headSize {
		return h
	}
	h.waits, h.failed = record[0] == 1, record[0] == 2
	h.arrived = time.UnixMilli(int64(binary.BigEndian.Uint64(record[1:])))
	h.bytes = int64(binary.BigEndian.Uint64(record[9:]))
	h.hook = binary.BigEndian.Uint32(record[17:])
	return h
}

// head is like parseHead, but takes a delivery that waits for another pairing key for a failure, since it cannot run.
func (j *Journal) head(key, record []byte) head {
	h := parseHead(record)
	if s := (search{journal: j}); h.waits && s.decrypt(key, record) == nil {
		h.waits, h.failed, h.otherKey = false, true, true
	}
	return h
}

// text returns the head as it is in the record.
func (h head) text() []byte {
	state := byte(0)
	if h.waits {
		state = 1
	} else if h.failed {
		state = 2
	}
	text := binary.BigEndian.AppendUint64([]byte{state}, uint64(h.arrived.UnixMilli()))
	text = binary.BigEndian.AppendUint64(text, uint64(h.bytes))
	return binary.BigEndian.AppendUint32(text, h.hook)
}

// newCipher returns the cipher for the records, with a key derived from the pairing key.
func newCipher(key seal.Key) (cipher.AEAD, error) {
	secret, err := key.Derive("holdmail/journal/v1")
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(secret)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// storedEntry is an entry as its record has it.
type storedEntry struct {
	Entry
	Targets []storedTarget `json:"targets"`
}

// storedTarget stores Skipped, Superseded and Dropped as Repeat. Release 6 and earlier ones lack these, and would hand
// such a delivery over in a replay.
type storedTarget struct {
	Target
	Withheld State  `json:"withheld,omitempty"` // the real state
	Stderr   []byte `json:"stderr,omitempty"`   // it is stored as base64, so that its size does not depend on its characters
	Stdout   []byte `json:"stdout,omitempty"`
	Opening  uint64 `json:"opening,omitempty"` // the runs.opening value of the Journal that saved Started or Due
}

func (j *Journal) store(t Target) storedTarget {
	t.Running, t.MadeUpBy = time.Time{}, 0
	t.Due = t.Due && t.State == Waiting
	s := storedTarget{Target: t, Stderr: []byte(t.Stderr), Stdout: []byte(t.Stdout)}
	if !t.Started.IsZero() || t.Due {
		s.Opening = j.runs.opening()
	}
	if t.State == Skipped || t.State == Superseded || t.State == Dropped {
		s.State, s.Withheld = Repeat, t.State
	}
	return s
}

// target converts a stored target of delivery id, and adds whether it is running or was interrupted.
func (j *Journal) target(id string, s storedTarget) Target {
	t := s.Target
	t.State, t.Stderr, t.Stdout = cmp.Or(s.Withheld, s.State), string(s.Stderr), string(s.Stdout)
	t.Running = j.runs.since(id, t.To)
	if t.Due && s.Opening != j.runs.opening() {
		t.Due, t.Marked = false, true
	}
	if !t.Started.IsZero() && s.Opening != j.runs.opening() {
		return t.killed()
	}
	return t
}

// pack returns the record of an entry. The number binds it to its place in the log.
func (j *Journal) pack(e *Entry, number []byte, h head) ([]byte, error) {
	short := storedEntry{Entry: *e, Targets: make([]storedTarget, len(e.Targets))}
	short.Path, short.Type = shorten(e.Path), shorten(e.Type)
	for i, t := range e.Targets {
		t.Error, t.Answer = excerpt(t.Error), excerpt(t.Answer)
		short.Targets[i] = j.store(t)
	}
	text, err := json.Marshal(short)
	if err != nil {
		return nil, err
	}
	return j.cipher.Seal(h.text(), nil, text, number), nil
}

// unpack returns the entry in a record.
func (j *Journal) unpack(number, record []byte) (e Entry, err error) {
	if len(record) < headSize {
		return e, errRecord
	}
	text, err := j.cipher.Open(nil, nil, record[headSize:], number)
	if err != nil {
		return e, errRecord
	}
	var stored storedEntry
	// These options accept what encoding/json does, without its pass that only checks the syntax.
	if err := jsonv2.Unmarshal(text, &stored, json.DefaultOptionsV1(), json.ReportErrorsWithLegacySemantics(false)); err != nil {
		return e, fmt.Errorf("reading a record of the log: %w", err)
	}
	e = stored.Entry
	e.Targets = make([]Target, len(stored.Targets))
	for i, t := range stored.Targets {
		e.Targets[i] = j.target(e.ID, t)
	}
	e.Number, e.LogBytes = binary.BigEndian.Uint64(number), parseHead(record).bytes
	return e, nil
}

// excerpt is like shorten for a text that only people read, and marks a cut.
func excerpt(text string) string {
	const ellipsis = "…"
	if len(text) > maxTextBytes {
		return strings.ToValidUTF8(text[:maxTextBytes-len(ellipsis)], "") + ellipsis
	}
	return text
}

func shorten(text string) string {
	if len(text) > maxTextBytes {
		return text[:maxTextBytes]
	}
	return text
}
