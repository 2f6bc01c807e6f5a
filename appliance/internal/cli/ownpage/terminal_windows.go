package ownpage

import "os"

// mayRead returns true, because Windows stops no process for reading its console.
func mayRead(*os.File) bool { return true }
