package pullcmd

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/home"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/appliance/internal/monitor/homedoctor"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	// reportInterval is the least time between two reports, unless there is new trouble.
	reportInterval = time.Second
	// refreshAfter is the age at which the file gets a status that differs only in its times. Each write wears an SD
	// card, but doctor of every release takes a status that is ten minutes old for a pull that is stuck.
	refreshAfter = 9*time.Minute + 30*time.Second
	// troubleRefresh takes its place during trouble, when doctor ignores the age.
	troubleRefresh = time.Hour
	// ageInterval is the time between two looks at that age. One long timer would miss the time in which the computer sleeps.
	ageInterval = 5 * time.Second
	// spareBytes is how many spaces end a new file, so that later times fit into it although their texts may be longer.
	spareBytes = 128
)

// statusFile is the content of the file with the status.
type statusFile struct {
	homedoctor.PullStatus
	// Replay marks a pull that fetches nothing and ends by itself, until it ends.
	Replay bool `json:"replay,omitempty"`
}

// news returns s without the parts that change while all goes well.
func (s statusFile) news() statusFile {
	s.Updated, s.Polled, s.AlertFailed, s.TimeOff = time.Time{}, time.Time{}, time.Time{}, ""
	s.Delivered, s.LedgerBytes = time.Time{}, 100*s.LedgerBytes/max(s.LedgerMax, 1)
	if s.AlertError != "" {
		s.AlertError = "failed" // its text may name another port on each try
	}
	return s
}

// IsReplaying reports whether the last status in a state folder is from a replay that does the work of a stopped pull, and
// has not ended. The replay may have been killed.
func IsReplaying(state string) bool {
	f, err := durable.OpenFile(filepath.Join(state, settings.StatusName), os.O_RDONLY, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	var s statusFile
	b, err := io.ReadAll(f)
	return err == nil && json.Unmarshal(b, &s) == nil && s.Replay
}

// statusReport passes the status of a pull to the service manager, and writes it to a file for
// doctor.
type statusReport struct {
	path    string
	hooks   string // is the path of the hooks file
	journal *journal.Journal
	log     *slog.Logger
	// ledgerMax, unless it is 0, takes the place of the journal's limit, which an offline pull does not have.
	ledgerMax int64

	mu       sync.Mutex            // guards the rest
	latest   homedoctor.PullStatus // not reported yet while later is set
	isReplay bool
	later    *time.Timer
	reported time.Time
	last     string // result of a delivery
	summary  string // as the service manager has it

	saved      savedStatus
	refresh    *time.Timer // is set while the file lacks the latest times
	isFinished bool        // the process is about to end, so nothing may wait for refresh
	isFailing  bool        // the last write has failed
}

// savedStatus describes the last write that has worked.
type savedStatus struct {
	statusFile
	at   time.Time
	size int64
}

// update reports s, at the latest after reportInterval.
func (r *statusReport) update(s pull.Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	urgent := s.Trouble != r.latest.Trouble || s.Handler != r.latest.Handler
	s.LedgerMax = cmp.Or(r.ledgerMax, s.LedgerMax)
	r.latest.Status = s
	r.reportSoon(urgent)
}

// tried takes in the result of a delivery.
func (r *statusReport) tried(e journal.Entry) {
	if len(e.Targets) == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last = fmt.Sprintf("last delivery: %s at %s, %s", e.Hook, time.Now().Format(time.TimeOnly), deliverylog.AnswerText(deliverylog.LastTried(e)))
	r.reportSoon(false)
}

// readHooks takes in the result of reading the hooks.
func (r *statusReport) readHooks(err error) {
	text := ""
	if err != nil {
		text = err.Error()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if text != r.latest.HooksError && !r.latest.Updated.IsZero() { // at the start, an error ends pull
		r.latest.HooksError = text
		r.report()
	}
}

// posted takes in the result of an alert.
func (r *statusReport) posted(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.latest.AlertError, r.latest.AlertFailed = "", time.Time{}
	if err != nil {
		r.latest.AlertError, r.latest.AlertFailed = err.Error(), time.Now()
	}
	r.report()
}

// ended notes that pull has ended.
func (r *statusReport) ended() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.latest.Stopped = true
}

// status returns the latest status. It never fails.
func (r *statusReport) status() (*homedoctor.PullStatus, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.latest
	if s.Updated.IsZero() { // the first call to the relay has not ended
		s.Updated = time.Now()
	}
	return &s, nil
}

// reportSoon needs the lock.
func (r *statusReport) reportSoon(urgent bool) {
	wait := reportInterval - time.Since(r.reported)
	switch {
	case urgent || wait <= 0:
		r.report()
	case r.later == nil:
		r.later = time.AfterFunc(wait, r.reportLate)
	}
}

// reportLate reports the latest status, unless that is done.
func (r *statusReport) reportLate() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.later != nil {
		r.report()
	}
}

// finish reports what is left. From then on, each report is written at once.
func (r *statusReport) finish() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isFinished = true
	if r.later != nil || r.refresh != nil {
		r.report()
	}
}

// endReplay reports that a replay has ended, so that the next pull is not taken for one before its first report.
func (r *statusReport) endReplay() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isReplay {
		r.isReplay = false
		r.report()
	}
}

// report needs the lock.
func (r *statusReport) report() {
	if r.later != nil {
		r.later.Stop()
		r.later = nil
	}
	usage := r.journal.Usage() // the last results may have changed it since the last update
	r.latest.Waiting, r.latest.Failed = usage.Waiting, usage.Failed
	summary := summarize(r.latest.Status, r.last)
	if r.latest.HooksError != "" {
		summary = "the hooks cannot be read, see holdmail doctor home; " + summary
	}
	if summary != r.summary {
		r.summary = summary
		if err := service.NotifyStatus(summary); err != nil {
			r.log.Warn("the service manager cannot be notified", "cause", err)
		}
	}
	r.save()
	r.reported = time.Now() // on Windows, the write may have waited for a reader
}

// save writes the latest status if that is due, and otherwise looks again later. It needs the lock.
func (r *statusReport) save() {
	if r.refresh != nil {
		r.refresh.Stop()
		r.refresh = nil
	}
	switch latest := (statusFile{r.latest, r.isReplay}); {
	case r.isDue(latest):
		err := r.write()
		if err != nil && !r.isFailing {
			r.log.Warn("the status for holdmail doctor cannot be written", "cause", err)
		}
		r.isFailing = err != nil
	case latest != r.saved.statusFile:
		r.refresh = time.AfterFunc(ageInterval, r.saveLate)
	}
}

func (r *statusReport) saveLate() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.refresh != nil && r.later == nil { // otherwise a report is about to save
		r.save()
	}
}

// isDue reports whether the file must get a status now. It needs the lock.
func (r *statusReport) isDue(s statusFile) bool {
	file, err := os.Stat(r.path)
	switch {
	case err != nil || file.Size() != r.saved.size || s.news() != r.saved.news():
		return true
	case s == r.saved.statusFile:
		return false
	}
	since, limit := r.saved.Updated, refreshAfter
	if s.Trouble != "" {
		since, limit = r.saved.at, troubleRefresh
	}
	age := time.Since(since.Round(0)) // by the wall clock, as doctor counts it
	return r.isFinished || age < 0 || age >= limit || s.HooksError != "" && r.hooksChangedBefore(s.Updated)
}

// hooksChangedBefore reports whether the hooks file has changed between the saved status and a time. Doctor believes an
// error of the hooks only in a status that is newer than their file. It needs the lock.
func (r *statusReport) hooksChangedBefore(t time.Time) bool {
	file, err := os.Stat(r.hooks)
	return err == nil && file.ModTime().After(r.saved.Updated) && !file.ModTime().After(t)
}

// write saves the status without a sync, unlike durable.ReplaceFile: it is written often while deliveries come, and
// it need not survive a crash. New times are written in place, which costs the disk much less than a new file.
func (r *statusReport) write() error {
	s := statusFile{r.latest, r.isReplay}
	b, err := json.Marshal(s)
	if err != nil {
		return err
	}
	size := r.saved.size
	if s.news() != r.saved.news() || int64(len(b)) > size || overwrite(r.path, padded(b, size)) != nil {
		size = int64(len(b)) + spareBytes
		if err := replace(r.path, padded(b, size)); err != nil {
			return err
		}
	}
	r.saved = savedStatus{s, time.Now(), size}
	return nil
}

// padded returns text with as many spaces at its end as it needs to have a size.
func padded(text []byte, size int64) []byte {
	return slices.Concat(text, bytes.Repeat([]byte(" "), int(size)-len(text)))
}

// overwrite changes the content of a file. It fails unless the file has the size of the text.
func overwrite(path string, text []byte) error {
	f, err := durable.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	if file, err := f.Stat(); err != nil || file.Size() != int64(len(text)) {
		return errors.Join(errors.New("the file has changed"), err, f.Close())
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Close())
}

// replace puts a new file at path, so that a reader gets either the old text or the new one.
func replace(path string, text []byte) error {
	f, err := durable.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return durable.Rename(path+".new", path)
}

// summarize returns a status in one line. last is the last result.
func summarize(s pull.Status, last string) string {
	summary := "waiting for deliveries"
	switch {
	case s.Trouble != "":
		summary = s.Trouble
	case s.Handler != "":
		summary = s.Handler
	case s.TooOld > 0:
		summary = "deliveries stay at the relay: they are older than HOLDMAIL_PULL_MAX_AGE"
	case s.Forgotten > 0:
		summary = "deliveries stay at the relay: they are older than the ledger; see holdmail doctor home"
	case s.RefusedForTime > 0:
		summary = "deliveries are refused for their time: the clocks of the relay and of this computer differ"
	}
	if s.Waiting > 0 {
		summary += fmt.Sprintf("; waiting for their program: %d", s.Waiting)
	}
	if s.Failed > 0 {
		summary += fmt.Sprintf("; failed: %d", s.Failed)
	}
	if last != "" {
		summary += "; " + last
	}
	return summary
}

// report returns where to report the status of p. It carries over what must outlast a run.
func (c Pull) report(computer home.Computer, p *pull.Pull, log *slog.Logger) *statusReport {
	r := &statusReport{path: filepath.Join(computer.State, settings.StatusName), hooks: computer.Hooks, journal: p.Journal, log: log}
	if last, err := home.ReadStatus(r.path); err == nil && last != nil {
		p.Previous = last.Status
		if c.AlertURL != "" || c.Offline {
			r.latest.AlertError, r.latest.AlertFailed = last.AlertError, last.AlertFailed
		}
	}
	if path, err := c.SettingsFile(); err == nil {
		r.latest.Settings = path
	}
	r.latest.Target, r.latest.SearchPath, r.latest.Timeout = c.To, c.InheritedPath(), time.Duration(c.Timeout)
	r.latest.Alerts = c.AlertURL != ""
	r.latest.Restricted = service.Restricted()
	if !c.Once {
		r.latest.Started = time.Now()
	}
	if c.Offline { // a pull that starts meanwhile must see that this one will end
		r.isReplay, r.ledgerMax = c.Once, cmp.Or(p.Previous.LedgerMax, int64(c.LedgerMax))
		r.update(p.Previous)
	}
	return r
}
