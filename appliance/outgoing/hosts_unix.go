//go:build unix

package outgoing

const hostsPath = "/etc/hosts"
