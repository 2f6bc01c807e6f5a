// Package neterr tells why a connection has failed, on every system. Windows has its own numbers for these errors, which
// the constants of package syscall do not match.
package neterr

import (
	"errors"
	"slices"
)

// IsRefused reports whether nothing listens at the address.
func IsRefused(err error) bool { return isAny(err, refusedErrors) }

// IsReset reports whether the other side has broken the connection off.
func IsReset(err error) bool { return isAny(err, resetErrors) }

// IsOffline reports whether this machine has no route to the network of the address.
func IsOffline(err error) bool { return isAny(err, offlineErrors) }

func isAny(err error, causes []error) bool {
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}
