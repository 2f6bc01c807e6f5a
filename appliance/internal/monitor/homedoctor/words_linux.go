package homedoctor

const (
	trustAtHome   = "save it or its authority as a PEM file, set SSL_CERT_FILE to that file in %s"
	sameFolder    = "the same user and with the same XDG_CONFIG_HOME" // both decide which settings file is found
	noRouteAdvice = ""
)
