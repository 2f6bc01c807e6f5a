package redo

import (
	"cmp"
	"context"
	"io"
	"slices"
)

// Contents is what a log has after one commit.
type Contents struct {
	Commit  uint64
	Records [][]byte // those that are whole, in their order
	Lost    bool     // another one was written to its end, or may have been, and is damaged
}

// Read returns the records that follow a commit, or those of a later commit if the log has any. What the disk cannot
// deliver counts as damaged. With a nil secret, the checksums are ignored.
func Read(f io.ReaderAt, p Place, secret []byte, commit uint64) Contents {
	return read(readSectors(f, p, secret), commit, false)
}

// ReadUnsynced is Read for a log that was not synced after each record. A power cut can then leave a record behind one that
// is torn or was never written. The records end at such a gap, which is not a loss.
func ReadUnsynced(f io.ReaderAt, p Place, secret []byte, commit uint64) Contents {
	return read(readSectors(f, p, secret), commit, true)
}

func read(log []sector, commit uint64, endsAtGap bool) Contents {
	for _, s := range log {
		commit = max(commit, s.record.commit)
	}
	c := Contents{Commit: commit}
	end, torn := 0, false // of the last record
	for i, s := range log {
		if i < end || s.record.bytes == 0 || s.record.commit != commit {
			continue
		}
		followsGap := torn || slices.ContainsFunc(log[end:max(end, s.record.first)], func(o sector) bool { return o.whole })
		if followsGap && endsAtGap {
			return c
		}
		// A synced record is begun only when all before it are on the disk.
		c.Lost = c.Lost || torn || s.record.first != end
		own := log[s.record.first:s.record.end()]
		content, whole := join(own, s.record)
		end, torn = s.record.end(), !whole && slices.ContainsFunc(own, func(o sector) bool { return o.whole && o.record != s.record })
		if whole {
			c.Records = append(c.Records, content)
		}
		isDamaged := !whole && !torn
		c.Lost = c.Lost || isDamaged
	}
	if !torn && end < len(log) { // only a whole sector shows that the next block has no record
		c.Lost = c.Lost || !slices.ContainsFunc(log[end:][:blockSectors], func(s sector) bool { return s.whole })
	}
	return c
}

// ReadAll returns the whole records of all commits that a log still has, oldest first. A new record overwrites only as
// many blocks as it needs, so those of earlier commits stay behind it.
func ReadAll(f io.ReaderAt, p Place, secret []byte) (records [][]byte) {
	log := readSectors(f, p, secret)
	var begun []record
	for i, s := range log {
		if s.record.bytes > 0 && s.record.first == i {
			begun = append(begun, s.record)
		}
	}
	slices.SortStableFunc(begun, func(a, b record) int { return cmp.Compare(a.commit, b.commit) })
	for _, r := range begun {
		if content, whole := join(log[r.first:r.end()], r); whole {
			records = append(records, content)
		}
	}
	return records
}

// sector is a sector that was read. It is zero unless it is whole.
type sector struct {
	whole  bool
	record record
	part   []byte
}

func readSectors(f io.ReaderAt, p Place, secret []byte) []sector {
	sum, log := newSummer(secret), make([]sector, p.Bytes/sectorBytes)
	for first := 0; first < len(log); first += blockSectors {
		block := readBlock(f, p.Offset+int64(first)*sectorBytes, make([]byte, BlockBytes))
		for i := first; i < first+blockSectors; i++ {
			b := block[(i-first)*sectorBytes:][:sectorBytes]
			h, ok := parseHead(b)
			isInPlace := ok && h.log == p.ID && h.sectors == len(log) && h.index == i
			if isInPlace && (secret == nil || sum.isRight(b)) {
				log[i] = sector{true, h.record, b[headBytes:][:partBytes]}
			}
		}
	}
	return log
}

// readBlock fills a block, with zeros for what cannot be read.
func readBlock(f io.ReaderAt, offset int64, block []byte) []byte {
	n, _ := f.ReadAt(block, offset)
	clear(block[n:])
	return block
}

// join returns the content of a record. The sectors that only fill its last block do not matter.
func join(own []sector, r record) (content []byte, whole bool) {
	for _, s := range own[:(r.bytes+partBytes-1)/partBytes] {
		if s.record != r {
			return nil, false
		}
		content = append(content, s.part...)
	}
	return content[:r.bytes], true
}

// MaxFound limits the result of Find.
const MaxFound = 1024

// Find searches a file for logs, and for what is left of earlier ones. Anybody's bytes may look like a log, until Read has
// checked them.
func Find(ctx context.Context, f io.ReaderAt, size int64) ([]Place, error) {
	return find(ctx, f, size, func(ID, []byte) bool { return true })
}

// FindOwn is Find for the logs that no stranger can imitate: the one with an ID, and those with a secret, unless that is nil.
func FindOwn(ctx context.Context, f io.ReaderAt, size int64, id ID, secret []byte) ([]Place, error) {
	sum := newSummer(secret)
	return find(ctx, f, size, func(log ID, sector []byte) bool {
		isSealed := secret != nil && sum.isRight(sector)
		isNamed := log == id && id != ID{}
		return isSealed || isNamed
	})
}

func find(ctx context.Context, f io.ReaderAt, size int64, counts func(log ID, sector []byte) bool) (found []Place, err error) {
	block := make([]byte, BlockBytes)
	for offset := int64(0); offset < size && len(found) < MaxFound; offset += BlockBytes {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		for b := range slices.Chunk(readBlock(f, offset, block), sectorBytes) {
			h, ok := parseHead(b)
			p := Place{h.log, offset - int64(h.index/blockSectors)*BlockBytes, h.sectors * sectorBytes}
			if ok && p.Offset >= 0 && !slices.Contains(found, p) && counts(h.log, b) {
				found = append(found, p)
			}
		}
	}
	return found, nil
}
