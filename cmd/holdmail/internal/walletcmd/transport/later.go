package transport

import "errors"

// MayWorkElsewhere reports whether an error of Send can come from the network that this machine is in. The login page of
// a hotel, for example, answers for every name with a private address and its own certificate.
func MayWorkElsewhere(err error) bool {
	_, isForbidden := errors.AsType[forbidden](err)
	return isForbidden || IsUntrusted(err)
}
