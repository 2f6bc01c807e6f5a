//go:build unix

package neterr

import "syscall"

var (
	refusedErrors = []error{syscall.ECONNREFUSED}
	resetErrors   = []error{syscall.ECONNRESET}
	offlineErrors = []error{syscall.ENETUNREACH}
)
