package config

import "fmt"

// smallMap is the size at which a 32-bit program stops growing its file.
const smallMap = 1 << 30

// addressSpaceWarnings returns a warning if the database of a 32-bit program is likely to reach smallMap before its
// caps. maxFile assumes the worst, and a usual file has two thirds of that. The program can map maxMap bytes.
func addressSpaceWarnings(c Config, maxMap int64) []string {
	size := maxFile(c) / 3 * 2
	if c.Engine == "redis" || maxMap >= 2*smallMap || size <= smallMap {
		return nil
	}
	return []string{fmt.Sprintf("%s and the other caps allow a database of about %d MiB, but on a 32-bit system it stops "+
		"growing at %d MiB, and deposits then get a 503; lower the caps, or use a 64-bit system",
		named("ARCHON_DIDCOMM_MAX_TOTAL_BYTES"), size>>20, smallMap>>20)}
}
