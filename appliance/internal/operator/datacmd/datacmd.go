// Package datacmd has holdmail setup --data, which moves the data folder of the machine's service.
//
// It copies files, and does not know what is in the database.
package datacmd
