package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/holdmail/holdmail/storage"
)

func TestAChangedBodyIsNeitherDeliveredNorSalvaged(t *testing.T) {
	const sent, changed = "pay 100 euros", "pay 900 euros"
	for _, size := range []int{100, inlineBytes + 1, 2*pieceBytes + 100} {
		t.Run(fmt.Sprint(size, " bytes"), func(t *testing.T) {
			var delivery string
			raw := fileOf(t, func(s *Store) {
				body := append(make([]byte, size-len(sent)), sent...)
				s.mustAdd(t, body, "ann")
				delivery = s.mustDeliver(t, body, "hook")
			})
			path := writeStore(t, bytes.ReplaceAll(raw, []byte(sent), []byte(changed)))
			_, err := Salvage(t.Context(), path, path+".new", everyKindOptions(), func(string) {})
			must(t, err)
			if _, err := openLater(t, path+".new", 0).Hooks().Sealed(t.Context(), delivery); !errors.Is(err, storage.ErrGone) {
				t.Errorf("the salvaged delivery: %v; want %v", err, storage.ErrGone)
			}

			s := openLater(t, path, 0)
			if _, err := s.Hooks().Sealed(t.Context(), delivery); !errors.Is(err, storage.ErrDamaged) {
				t.Errorf("the delivery: %v; want %v", err, storage.ErrDamaged)
			}
			var read error
			for m, err := range s.Mailbox().List(t.Context(), "ann", "") {
				must(t, err)
				_, read = m.Body.WriteTo(io.Discard)
			}
			if !errors.Is(read, storage.ErrDamaged) {
				t.Errorf("the message: %v; want %v", read, storage.ErrDamaged)
			}
		})
	}
}
