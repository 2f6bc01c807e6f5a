package durable

var moves = map[string]func(from, to string) error{"MoveNew": MoveNew}
