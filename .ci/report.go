// Report reads the output of "go test -json" and prints what go test prints
// without that flag: a line for each package and the output of each failed test.
// Then it lists the ten slowest tests. It also appends all failures to the file that
// its argument names.
//
// Its own exit status says nothing about the tests. That of go test does.
package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"strings"
)

// event is one line of the input. "go doc test2json" describes it.
type event struct {
	Action  string
	Package string
	Test    string // empty in the events of a whole package
	Elapsed float64
	Output  string
}

// name identifies a test.
func (e event) name() string { return e.Package + " " + e.Test }

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: go test -json | report FILE")
	}
	file, err := os.OpenFile(os.Args[1], os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o666)
	if err != nil {
		log.Fatal(err)
	}
	defer file.Close()
	failures := io.MultiWriter(os.Stdout, file)
	var finished []event
	output := map[string]string{} // of the tests and packages that have not finished, by name
	for in := bufio.NewReader(os.Stdin); ; {
		line, err := in.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			log.Fatal(err)
		}
		var e event
		if json.Unmarshal(line, &e) != nil {
			os.Stdout.Write(line)
			continue
		}
		switch e.Action {
		case "build-output":
			fmt.Fprint(failures, e.Output)
		case "output":
			if !strings.HasPrefix(e.Output, "=== ") && e.Output != "PASS\n" {
				output[e.name()] += e.Output
			}
		case "pass", "fail", "skip":
			text := output[e.name()]
			delete(output, e.name())
			finished = append(finished, e)
			if e.Action == "fail" && e.Test == "" {
				printUnfinished(failures, output, e.Package)
			}
			if e.Action == "fail" {
				fmt.Fprint(failures, text)
			} else if e.Test == "" {
				fmt.Print(text)
			}
		}
	}
	printSlowest(finished)
}

// printUnfinished prints the output of the tests that were running when their
// package failed, as it does after a panic or a timeout.
func printUnfinished(w io.Writer, output map[string]string, pkg string) {
	for name, text := range output {
		if strings.HasPrefix(name, pkg+" ") {
			fmt.Fprintf(w, "--- UNFINISHED: %s\n%s", name, text)
			delete(output, name)
		}
	}
}

func printSlowest(finished []event) {
	finished = slices.DeleteFunc(finished, func(e event) bool { return e.Test == "" || strings.Contains(e.Test, "/") })
	slices.SortFunc(finished, func(a, b event) int { return cmp.Compare(b.Elapsed, a.Elapsed) })
	fmt.Println("\nThe slowest tests:")
	for _, e := range finished[:min(10, len(finished))] {
		fmt.Printf("%7.1fs  %s\n", e.Elapsed, e.name())
	}
}
