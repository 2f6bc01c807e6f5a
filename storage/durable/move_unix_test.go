//go:build unix

package durable

var moves = map[string]func(from, to string) error{"MoveNew": MoveNew, "by link": renameByLink}
