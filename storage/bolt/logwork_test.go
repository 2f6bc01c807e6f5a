package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/file"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redo"
)

// The tests of the redo log share a workload that has each kind of small change, and compare what stores serve.

// served is all that a store gives to its callers. Each key begins with the kind of its record.
type served map[string]string

const (
	unreadable  = "damaged"
	workloadBox = 12 // the number of mailboxes besides those of ann, bob and cid
)

func boxName(i int) string { return fmt.Sprint("box", i) }

// labelled returns a body that begins with a label.
func labelled(label string, size int) []byte {
	return append([]byte(label+":"), bytes.Repeat([]byte{'.'}, size)...)
}

func labelOf(body []byte, err error) string {
	if err != nil {
		return unreadable
	}
	label, _, _ := bytes.Cut(body, []byte(":"))
	return fmt.Sprintf("%s:%x", label, format.Checksum(body))
}

// readServed returns what it can read, and the errors of the rest.
func readServed(t testing.TB, s *Store) (served, error) {
	all, ctx := served{}, t.Context()
	var errs []error
	ok := func(err error) bool {
		errs = append(errs, err)
		return err == nil
	}
	names := []string{"ann", "bob", "cid"}
	for i := range workloadBox {
		names = append(names, boxName(i))
	}
	for _, name := range names {
		for m, err := range s.Mailbox().List(ctx, name, "") {
			if ok(err) {
				var body bytes.Buffer
				_, err = m.Body.WriteTo(&body)
				all["mail "+name+" "+m.ID] = labelOf(body.Bytes(), err)
			}
		}
	}
	for e, err := range s.Mailbox().Notes(ctx, "") {
		if ok(err) {
			all["note "+e.ID] = string(e.Note)
		}
	}
	for d, err := range s.Hooks().List(ctx, "") {
		if ok(err) {
			all["delivery "+d.ID] = labelOf(s.Hooks().Sealed(ctx, d.ID))
		}
	}
	for p, err := range s.Transfer().Policies(ctx) {
		if ok(err) {
			all[fmt.Sprintf("policy %.4x", p.Recipient)] = fmt.Sprint(p.Revision, string(p.Document))
		}
	}
	rows, errRows := s.Rows().Range(ctx, "x", "y", 100)
	for _, r := range rows {
		all["row "+r.Key] = string(r.Value)
	}
	hooks, errHooks := s.Hooks().Registered(ctx)
	for _, h := range hooks {
		all[fmt.Sprintf("hook %.4x", h[:])] = "registered"
	}
	return all, errors.Join(append(errs, errRows, errHooks)...)
}

func servedBy(t testing.TB, s *Store) served {
	t.Helper()
	all, err := readServed(t, s)
	must(t, err)
	return all
}

// changedKeys returns the keys in which a and b differ.
func (a served) changedKeys(b served) (keys []string) {
	both := maps.Clone(a)
	maps.Copy(both, b)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(both)), func(key string) bool { return a[key] == b[key] })
}

// want checks that a is one of some states.
func (a served) want(t testing.TB, who string, oneOf ...served) {
	t.Helper()
	if !slices.ContainsFunc(oneOf, func(b served) bool { return maps.Equal(a, b) }) {
		a.wantBut(t, who, oneOf[0], nil)
	}
}

// wantBut checks that a is b, except for some keys.
func (a served) wantBut(t testing.TB, who string, b served, but []string) {
	t.Helper()
	for _, key := range a.changedKeys(b) {
		if !slices.Contains(but, key) {
			t.Errorf("%s: %s is %q, want %q", who, key, a[key], b[key])
		}
	}
}

// id returns the id of the record that has a label, among the keys with a prefix.
func (a served) id(prefix, label string) []string {
	for key, value := range a {
		if id, ok := strings.CutPrefix(key, prefix+" "); ok && strings.HasPrefix(value, label+":") {
			return []string{id}
		}
	}
	return nil
}

// workload is a store, and what it has served after each change.
type workload struct {
	*Store
	t       *testing.T
	options Options
	clock   *clock.Fake
	history []served
	//lint:ignore U1000 only the slow tests use it
	failed []byte // the file at the moment at which a call to the disk has failed
}

// newWorkload returns a store with trees of several leaves, with expired mail, and with an empty log of so many blocks.
func newWorkload(t *testing.T, blocks int, tune ...func(*file.Tuning)) *workload {
	t.Helper()
	w := newWorkloadWithoutLog(t, blocks, tune...)
	w.beginLog()
	return w
}

func newWorkloadWithoutLog(t *testing.T, blocks int, tune ...func(*file.Tuning)) *workload {
	t.Helper()
	w := &workload{t: t, options: smallOptions(), clock: clock.NewFake(createdAt())}
	w.options.Clock, w.options.tuning.RedoBytes, w.options.tuning.RepairPause = w.clock, blocks*redo.BlockBytes, time.Millisecond
	for _, change := range tune {
		change(&w.options.tuning)
	}
	w.Store = mustOpen(t, filepath.Join(t.TempDir(), "holdmail.db"), w.options)
	all := []storage.Envelope{
		{Recipients: []string{"ann", "bob"}, Body: labelled("old shared", 100)},
		{Recipients: []string{"ann"}, Body: labelled("old large", 9000)},
		{Recipients: []string{"cid"}, Body: labelled("old noted", 100), Note: []byte("old note:")},
		{Recipients: []string{"bob"}, Body: labelled("expired", 100), TTL: time.Second},
	}
	for i := range 6 * workloadBox {
		all = append(all, storage.Envelope{Recipients: []string{boxName(i % workloadBox)}, Body: labelled(fmt.Sprint("old ", i), 300)})
	}
	d, err := w.newDeposit(all)
	must(t, err)
	deposit := d.task(func(t *txn) error { return t.deposit(d) })
	deposit.pages = 1 // the estimate would double the file, which tests copy often
	must(t, w.Store.do(t.Context(), deposit))
	w.clock.Advance(2 * time.Second)
	w.history = []served{servedBy(t, w.Store)}
	return w
}

func (w *workload) beginLog() {
	w.t.Helper()
	w.do(w.setRow("x0", "begins the log"))
	if w.history = []served{w.now()}; !w.logState(w.t).hasLog() {
		w.t.Fatal("the store has no log after a small change")
	}
}

func (w *workload) now() served { return w.history[len(w.history)-1] }

func (w *workload) do(changes ...func() error) {
	w.t.Helper()
	for _, change := range changes {
		w.clock.Advance(2 * time.Millisecond)
		must(w.t, w.settled(change)())
		w.history = append(w.history, servedBy(w.t, w.Store))
	}
}

// settled returns a change that also waits for what the writer does after its answer.
func (w *workload) settled(change func() error) func() error {
	return func() error {
		err := change()
		w.awaitWriter(w.t)
		return err
	}
}

func (w *workload) deposit(e storage.Envelope, to ...string) func() error {
	return func() error {
		e.Recipients = to
		_, err := w.Mailbox().Add(w.t.Context(), e)
		return err
	}
}

func (w *workload) add(label string, size int, to ...string) func() error {
	return w.deposit(storage.Envelope{Body: labelled(label, size), Source: storage.Source{Name: label}}, to...)
}

func (w *workload) remove(label, from string) func() error {
	return func() error {
		n, err := w.Mailbox().Remove(w.t.Context(), from, w.now().id("mail "+from, label))
		if err == nil && n != 1 {
			err = fmt.Errorf("%s has removed %d of %q, want 1", from, n, label)
		}
		return err
	}
}

func (w *workload) setRow(key, value string) func() error {
	row := storage.Row{Key: key}
	if value != "" {
		row.Value = []byte(value)
	}
	return func() error { return w.Rows().Change(w.t.Context(), storage.RowChange{Set: []storage.Row{row}}) }
}

func (w *workload) settle(note string, s storage.Settlement) func() error {
	return func() error {
		_, err := w.Mailbox().Settle(w.t.Context(), w.now().id("note", note)[0], s)
		return err
	}
}

// everyChange returns small changes, of which many build on earlier ones.
func (w *workload) everyChange() []func() error {
	ctx := w.t.Context()
	deliver := func(label string, size int) func() error {
		return func() error { _, err := w.deliver(w.t, labelled(label, size), "hook"); return err }
	}
	return []func() error{
		func() error { return w.Mailbox().RemoveExpired(ctx) },
		w.add("small", 1000, "ann"),
		w.add("shared", 500, "ann", "bob", "cid"),
		w.add("large", 5000, "bob"),
		w.deposit(storage.Envelope{Body: labelled("noted", 100), Note: []byte("first:")}, "ann", "cid"),
		w.deposit(storage.Envelope{Body: labelled("short", 100), TTL: time.Minute}, "ann", "bob"),
		w.remove("shared", "ann"),
		func() error { return w.setPolicy(w.t, "ann", 1, "first") },
		w.setRow("x1", "first"),
		deliver("first", 3000),
		func() error {
			return w.Hooks().Of(storage.Computer{1}).Register(ctx, []storage.Hook{storage.Hook(format.OwnerOf("other hook"))})
		},
		w.settle("first", storage.Settlement{Note: []byte("second:"), Remove: []string{"cid"}}),
		w.remove("old shared", "ann"),
		w.remove("old 0", boxName(0)),
		w.remove("shared", "bob"),
		deliver("second", 100),
		func() error { _, err := w.Hooks().Remove(ctx, w.now().id("delivery", "first")); return err },
		w.settle("old note", storage.Settlement{Remove: []string{"cid"}, Add: []storage.Envelope{{Recipients: []string{"bob"}, Body: labelled("sent on", 100)}}}),
		w.remove("old shared", "bob"),
		w.remove("old large", "ann"),
		w.remove("short", "bob"),
		w.setRow("x0", ""),
		w.remove("large", "bob"),
		w.add("last", 100, "cid"),
	}
}

// newLoggedWorkload returns a store whose log has one record for each of everyChange, and some empty blocks.
func newLoggedWorkload(t *testing.T, tune ...func(*file.Tuning)) *workload {
	t.Helper()
	w := newWorkload(t, 30, tune...)
	w.do(w.everyChange()...)
	if got, want := w.logState(t).records, len(w.history)-1; got != want {
		t.Fatalf("the log has %d records, want %d", got, want)
	}
	return w
}

// newShortLog returns a store with records of one, two and one blocks in a log of six.
func newShortLog(t *testing.T) *workload {
	w := newWorkload(t, 6)
	w.do(w.add("first", 1000, "ann"), w.add("second", 5000, "bob"), w.add("third", 1000, "cid"))
	return w
}

// crash returns what a kill would leave of the file.
func (w *workload) crash() []byte { return w.Crash(w.t) }

func bytesOf(t testing.TB, path string) []byte {
	t.Helper()
	raw, err := os.ReadFile(path)
	must(t, err)
	return raw
}

// wantPlain checks that a closed file has version 10 and no log.
func wantPlain(t testing.TB, who, path string) {
	t.Helper()
	db, err := openReadOnly(path)
	must(t, err)
	defer db.Close()
	must(t, layered.View(db, nil, func(tx *layered.Tx) error {
		head := tx.Bucket(format.HeadBucket)
		if version := string(head.Get(format.SchemaKey)); version != "10" || head.Get(format.RedoKey) != nil || tx.Bucket(format.RedoBucket).Exists() {
			t.Errorf("%s: got version %s, the name %x of a log, and a log: %v; want version 10 without a log", who, version, head.Get(format.RedoKey), tx.Bucket(format.RedoBucket).Exists())
		}
		return nil
	}))
}

func damageIn(t testing.TB, s *Store) []string {
	t.Helper()
	found, err := s.Verify(t.Context(), noProgress)
	must(t, err)
	return found.Damaged
}

// servedFrom returns what a closed file has, which must be plain and whole.
func (w *workload) servedFrom(t *testing.T, who, path string) served {
	t.Helper()
	wantPlain(t, who, path)
	s := mustOpen(t, path, w.options)
	defer s.Close()
	if damaged := damageIn(t, s); len(damaged) > 0 {
		t.Errorf("%s: got the damage %q, want none", who, damaged)
	}
	return servedBy(t, s)
}
