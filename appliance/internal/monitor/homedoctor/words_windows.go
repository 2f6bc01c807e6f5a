package homedoctor

const (
	trustAtHome   = "add it to the trusted root certificates of Windows (SSL_CERT_FILE in %s has no effect there)"
	sameFolder    = "the same user"
	noRouteAdvice = ""
)
