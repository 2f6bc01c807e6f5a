package migration_test

import (
	"context"
	"errors"
	"io"
	"iter"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/migration"
)

// twoFiles returns a store with two messages for ann, and an empty store.
func twoFiles(t *testing.T) (from, to side) {
	t.Parallel()
	from, to = openBolt(t, filepath.Join(t.TempDir(), "from.db")), openBolt(t, filepath.Join(t.TempDir(), "to.db"))
	from.depositForAnn(t, "first")
	from.depositForAnn(t, "second")
	return from, to
}

func (s side) depositForAnn(t testing.TB, text string) {
	t.Helper()
	s.deposit(t, storage.Envelope{Recipients: []string{"ann"}}, text)
}

// annsRemover removes ann's mail from a file, and then returns err.
type annsRemover struct {
	side
	err error
}

func (r annsRemover) Discard(ctx context.Context, envelopes []storage.KeptEnvelope) error {
	for _, e := range envelopes {
		if _, err := r.Engine.Mail.Remove(ctx, "ann", []string{e.Copies[0].ID}); err != nil {
			return err
		}
	}
	return r.err
}

func (annsRemover) Clear(context.Context) error { return nil }

func TestARunAfterAnInterruptedRemovalKeepsTheOnlyCopy(t *testing.T) {
	from, to := twoFiles(t)
	migrate(t, from, to)
	from.remover = annsRemover{from, io.EOF}
	if _, err := migrationOf(from, to).RemoveSource(t.Context(), from.remover); !errors.Is(err, io.EOF) {
		t.Fatalf("RemoveSource: %v; want %v", err, io.EOF)
	}
	from.want(t, "ann")
	migrate(t, from, to)
	to.want(t, "ann", "first", "second")
}

func TestRemovalLeavesMailThatWasNotCopied(t *testing.T) {
	from, to := twoFiles(t)
	migrate(t, from, to)
	from.depositForAnn(t, "late")
	delivery := from.deliver(t)
	if left, err := migrationOf(from, to).RemoveSource(t.Context(), annsRemover{side: from}); left != 1 || err != nil {
		t.Errorf("RemoveSource = %d, %v; want 1", left, err)
	}
	from.want(t, "ann", "late")
	from.wantDeliveries(t)
	to.wantDeliveries(t, delivery)
}

func TestWhatIsRemovedAtEitherSideStaysRemoved(t *testing.T) {
	from, to := twoFiles(t)
	atSource, atTarget, kept := from.deliver(t), from.deliver(t), from.deliver(t)
	migrate(t, from, to)
	from.removeFirst(t, "ann")
	from.depositForAnn(t, "third")
	from.acknowledge(t, atSource)
	to.acknowledge(t, atTarget)
	if r := migrate(t, from, to); r.New.Messages != 1 {
		t.Errorf("the second run copies %d messages; want 1", r.New.Messages)
	}
	to.want(t, "ann", "second", "third")
	to.wantDeliveries(t, kept)
}

func TestMailDoesNotReturnToItsFile(t *testing.T) {
	from, to := twoFiles(t)
	third := openBolt(t, filepath.Join(t.TempDir(), "third.db"))
	migrate(t, from, to)
	migrate(t, to, third)
	wantRefusal(t, to, from)
	wantRefusal(t, third, from)
	from.want(t, "ann", "first", "second")
}

// garbling is a target that returns other bodies than it was given.
type garbling struct{ migration.Mail }

func (g garbling) Copied(ctx context.Context, from storage.Origin) iter.Seq2[storage.CopiedEnvelope, error] {
	return func(yield func(storage.CopiedEnvelope, error) bool) {
		for e, err := range g.Mail.Copied(ctx, from) {
			e.Body = strings.NewReader(strings.Repeat("x", int(e.Size)))
			if !yield(e, err) {
				return
			}
		}
	}
}

func TestATargetThatChangesABodyFailsTheRun(t *testing.T) {
	from, to := twoFiles(t)
	to.Store.Mail = garbling{to.Store.Mail}
	if _, err := migrationOf(from, to).Run(t.Context()); !errors.Is(err, storage.ErrDamaged) {
		t.Errorf("Run: %v; want %v", err, storage.ErrDamaged)
	}
}
