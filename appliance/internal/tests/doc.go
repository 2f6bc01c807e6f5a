// Package tests has, in the packages below it, the tests across rooms and their helpers.
//
// They may import any room. Only tests import them.
package tests
