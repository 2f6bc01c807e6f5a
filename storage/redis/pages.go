package redis

// The cursor of a SCAN is valid for one run of one server, because each has its own order of elements. A scan that went
// on after a restart or a failover would skip some, so it begins again.

// firstPage is the cursor with which a scan begins and ends.
const firstPage = "0"

// pages is the progress of a scan.
type pages struct {
	store    *Store
	cursor   string
	restarts int64 // of the store, when the scan began
	ended    bool
}

func (s *Store) pages() *pages {
	return &pages{store: s, cursor: firstPage, restarts: s.restarts.Load()}
}

// turn takes the cursor that a page has returned.
func (p *pages) turn(next string) {
	if p.restarts != p.store.restarts.Load() {
		*p = *p.store.pages()
		return
	}
	p.cursor, p.ended = next, next == firstPage
}

// Restarts returns how often this relay has found the server restarted or replaced. That may undo the last writes
// that have not waited for replicas.
func (p *Peers) Restarts() int64 {
	if p == nil {
		return 0
	}
	return p.store.restarts.Load()
}
