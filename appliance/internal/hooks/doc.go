// Package hooks has what the relay and a home computer both know of a hook, in the packages below it: signatures, filters,
// targets and headers.
//
// The room hooks may import: storage, webhook, base.
package hooks
