package homedoctor

const (
	trustAtHome   = "add it to the keychain (SSL_CERT_FILE in %s has no effect on a Mac)"
	sameFolder    = "the same user"
	noRouteAdvice = "; macOS may also keep holdmail out of the home network: run holdmail pull in Apple's Terminal, which is always allowed, " +
		"or allow the service as https://github.com/holdmail/holdmail/blob/main/docs/desktops.md#no-route-to-host shows"
)
