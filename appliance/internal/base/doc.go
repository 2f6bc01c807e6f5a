// Package base has helpers that know nothing of mail, in the packages below it: spelling, terminals, addresses and
// containers.
//
// The room base may import: no other room.
package base
