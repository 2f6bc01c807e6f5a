package receiving

import (
	"os"
	"path/filepath"
	"testing"
	"uuid"
)

func TestOldPartsAboveTheBoundGoAfterAnyFetch(t *testing.T) {
	r := newReader(t)
	oldest, newest := filepath.Join("parts", uuid.NewV4().String()), filepath.Join("parts", uuid.NewV4().String())
	r.put(oldest, nil)
	must(t, os.Truncate(filepath.Join(r.mail(), oldest), maxLooseRoom)) // a hole takes no room
	r.age()
	r.put(newest, []byte("a"))
	_, said := r.fetch(t, "--keep"+relayWith(t))
	wantCount(t, said, "has not come in a week", 1)
	r.wantNames(t, oldest, 0)
	r.wantNames(t, newest, 1)
}
