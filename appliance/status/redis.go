package status

// Redis is the state of the Redis server beyond its mail.
type Redis struct {
	Replicas  int  `json:"replicas"`  // that must have a write now, before it is answered
	Shortfall bool `json:"shortfall"` // they do not confirm writes, so new mail is refused
	// Warnings are faults with which the relay still works. Each has the form "fault: remedy".
	Warnings []string `json:"warnings,omitempty"`
}

// ShortfallAdvice says how to end a shortfall of replicas.
const ShortfallAdvice = "start the replicas, and allow the relay's user +wait. If one is gone for good, send SENTINEL RESET to each Sentinel, " +
	"or lower the number that you have set. HOLDMAIL_REDIS_REPLICAS=off accepts mail that a failover can lose"
