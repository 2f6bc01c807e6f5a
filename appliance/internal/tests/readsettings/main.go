// Readsettings shows packaging/test, which cannot import an internal package, how the relay reads a settings file.
//
// Its arguments are the file, and the variables that systemd has passed. It prints the result as JSON.
package main

import (
	"encoding/json"
	"log"
	"os"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
)

func main() {
	file, err := envfile.Read(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	loaded, _ := config.Sources{File: file, Environ: os.Args[2:]}.Load() // has no data folder
	err = json.NewEncoder(os.Stdout).Encode(struct {
		Environ     []string
		HasProblems bool
	}{loaded.Environ, len(file.Problems) > 0})
	if err != nil {
		log.Fatal(err)
	}
}
