package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/holdmail/holdmail/storage"
)

func TestADeliveryWithAChangedBodyIsNeitherReadNorSalvaged(t *testing.T) {
	for _, size := range []int{100, inlineBytes + 1, 2*pieceBytes + 100} {
		t.Run(fmt.Sprint(size, " bytes"), func(t *testing.T) {
			const sent, changed = "pay 100 euros", "pay 900 euros"
			var id string
			raw := fileOf(t, func(s *Store) { id = s.mustDeliver(t, append(make([]byte, size-len(sent)), sent...), "hook") })
			path := writeStore(t, bytes.ReplaceAll(raw, []byte(sent), []byte(changed)))
			_, err := Salvage(t.Context(), path, path+".new", everyKindOptions(), func(string) {})
			must(t, err)
			for file, want := range map[string]error{path: storage.ErrDamaged, path + ".new": storage.ErrGone} {
				if _, err := openLater(t, file, 0).Hooks().Sealed(t.Context(), id); !errors.Is(err, want) {
					t.Errorf("Sealed in %s: %v; want %v", file, err, want)
				}
			}
		})
	}
}
