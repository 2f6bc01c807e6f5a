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
	r.put(oldest, []byte("a"))
	r.put(newest, nil)
	must(t, os.Truncate(filepath.Join(r.mail(), newest), maxLooseBytes)) // a hole takes no room
	_, said := r.fetch(t, "--keep"+relayWith(t))
	wantCount(t, said, "such parts may take 1 GiB", 1)
	r.wantNames(t, oldest, 0)
	r.wantNames(t, newest, 1)
}
