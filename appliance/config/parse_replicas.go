package config

import "github.com/holdmail/holdmail/appliance/internal/spelling"

// replicas accepts a value of Config.Replicas.
func replicas(field *int) parser {
	count := number(field, 1, 10_000)
	return parser{want: "auto, off, or " + count.want, set: func(text string) bool {
		switch {
		case spelling.Word(text) == "auto":
			*field = 0
		case spelling.IsOff(text):
			*field = -1
		default:
			return count.set(text)
		}
		return true
	}}
}
