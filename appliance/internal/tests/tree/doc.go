// Package tree has the tests of the repository as a whole: what may import what, and whether the docs match the code.
package tree
