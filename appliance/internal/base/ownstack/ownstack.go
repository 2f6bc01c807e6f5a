// Package ownstack runs functions that need a large stack for a moment.
//
// A goroutine's stack grows to what it needs at most, and a goroutine that then waits keeps it. A
// thousand requests that wait for mail would keep 8 MiB of unused stacks.
package ownstack

import (
	"fmt"
	"runtime/debug"
)

// Run calls f in a new goroutine and returns its result. The memory of that goroutine's
// stack is free afterwards. If f panics, Run panics too.
func Run(f func() error) (err error) {
	panicked := make(chan string, 1)
	go func() {
		defer func() {
			if p := recover(); p != nil {
				panicked <- fmt.Sprintf("%v\n%s", p, debug.Stack())
			}
			close(panicked)
		}()
		err = f()
	}()
	if p, ok := <-panicked; ok {
		panic(p)
	}
	return err
}
