package receiving

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/uuid"
)

func TestAFloodOfPartsIsCutAfterAnyFetch(t *testing.T) {
	r := newReader(t)
	oldest, newest := filepath.Join("parts", uuid.NewString()), filepath.Join("parts", uuid.NewString())
	r.put(oldest, nil)
	must(t, os.Truncate(filepath.Join(r.mail(), oldest), maxLooseRoom)) // a hole takes no room
	r.age()
	r.put(newest, []byte("a"))
	_, said := r.fetch(t, "--keep"+relayWith(t))
	wantCount(t, said, "they were the oldest", 1)
	r.wantNames(t, oldest, 0)
	r.wantNames(t, newest, 1)
}
