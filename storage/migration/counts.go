package migration

import (
	"context"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

// count reports how many records of a kind the source has.
func (m *Migration) count(name string, records int) {
	if m.Counted != nil {
		m.Counted(storage.Tally{Name: name, Records: int64(records)})
	}
}

// countPage is how many rows countRows reads at once.
const countPage = 256

// countRows reports the kinds of rows that have a prefix. The other rows include all bodies, which it does not read again.
func (m *Migration) countRows(ctx context.Context) error {
	for _, kind := range table.Kinds() {
		if kind.Prefix == "" || m.Counted == nil {
			continue
		}
		n := 0
		for _, err := range m.From.Table.Scan(ctx, kind.Prefix, "", countPage) {
			if err != nil {
				return err
			}
			n++
		}
		m.count(kind.Name, n)
	}
	return nil
}
