package problemkind

// The values of status.Store.Full, which say why a store that works refuses mail.
const (
	FullByLimit  = "limit"  // The mail has reached a cap or a share of the settings.
	FullByDisk   = "disk"   // The disk with the file has no space.
	FullByMemory = "memory" // The Redis server has reached maxmemory.
)

// ReleasedMemoryFull is how release 6 and earlier ones say FullByMemory, in their records of alerts.
const ReleasedMemoryFull = "the memory of the database is full"
