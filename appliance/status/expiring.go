package status

import "fmt"

// In says when the first expires, rounded down, such as "in 23 hours".
func (e Expiring) In() string {
	switch s := e.SecondsLeft; {
	case s >= 2*24*3600:
		return fmt.Sprintf("in %d days", s/(24*3600))
	case s >= 2*3600:
		return fmt.Sprintf("in %d hours", s/3600)
	case s >= 2*60:
		return fmt.Sprintf("in %d minutes", s/60)
	}
	return "within two minutes"
}
