package storage

// Tally says how many records of one kind there are.
type Tally struct {
	Name    string // for people, in the plural, such as "delivery policies"
	Records int64
}
