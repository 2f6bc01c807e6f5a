package durable

// Risk says why what is written at a path may not last, although it was synced.
type Risk struct {
	Path   string `json:"path"` // for Redis, its URL without secrets
	Text   string `json:"text"`
	Remedy string `json:"remedy"`
	// Memory means that a reboot loses it. Otherwise it takes more, such as a new container or a crash of Redis.
	Memory bool `json:"memory"`
}

// RiskAt reports whether there is a risk at a path, which may be missing. what names its content, such as "the mail", and
// move says how to put that on a disk. It finds risks only on Linux.
func RiskAt(path, what, move string) (r Risk, found bool) { return riskAt(path, what, move) }
