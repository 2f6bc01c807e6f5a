package appliance

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/engine"
	"github.com/holdmail/holdmail/storage"
)

func TestALostStoreIsPostedAsALossAndResolvesNothing(t *testing.T) {
	t.Parallel()
	r := newWatchedRelay(t)
	r.start()
	r.mailOwner()
	r.must(os.Remove(engine.DataFile(r.config)))
	if r.deposit(r.owner.DID(), 200) {
		t.Error("the relay has accepted mail into a file that was removed")
	}
	r.wantPost(1, "Problem: new mail is refused", "has been removed")

	r.start()
	r.wantPost(1, "Problem: the store in "+engine.DataFile(r.config)+" is a new one", "restore the last backup")
	r.wantShown(r.doctor())
	r.start()
	r.wantQuiet("after another restart", aWhile, true)
	if found := r.doctor(); len(found) != 1 || found[0].Kind != "store-lost" {
		t.Errorf("doctor finds %+v, want the lost store", found)
	}
	r.dismiss()
	r.wantQuiet("after the dismissal", aWhile, true)
	r.wantShown(nil)
}

// hangingDisk is a store whose disk stops answering while its figures are read.
type hangingDisk struct {
	engine.Copier
	engine.Reporter
	stalled, back chan struct{}
}

func (d hangingDisk) Stalled() <-chan struct{} { return d.stalled }

func (d hangingDisk) Probe(context.Context) error { return storage.ErrNotAnswering }

func (d hangingDisk) Figures(ctx context.Context) (storage.Figures, error) {
	close(d.stalled) // a second call panics
	<-d.back
	return d.Reporter.Figures(ctx)
}

func TestADiskThatHangsIsPostedAndHoldsBackNoOtherCheck(t *testing.T) {
	t.Parallel()
	r := newWatchedRelay(t)
	r.clock.SetSynced(false)
	back := make(chan struct{})
	r.start(func(a *Appliance) {
		disk := hangingDisk{a.stores.File, a.stores.Figures, make(chan struct{}), back}
		a.stores.File, a.stores.Figures = disk, disk
	})
	defer close(back)
	r.wantPost(2, "Problem: the clock", "cannot be written: the disk does not answer")
	found := r.doctor()
	if len(found) != 2 || !strings.Contains(found[1].Text, "the disk does not answer") {
		t.Errorf("doctor finds %+v, want the clock and the disk", found)
	}
	r.wantShown(found)
	r.wantQuiet("while the disk hangs", 10*time.Minute, false)
}
