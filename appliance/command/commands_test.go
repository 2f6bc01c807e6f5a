//go:build linux

package command

import (
	"runtime"
	"testing"
	"weak"
)

func TestARunningRelayDoesNotKeepTheModel(t *testing.T) {
	command, err := parserFor("serve").Parse([]string{"serve"})
	if err != nil {
		t.Fatal(err)
	}
	model, run := weak.Make(command.Selected()), runnerOf(command)
	runtime.GC()
	if model.Value() != nil {
		t.Error("the function that runs the relay keeps the model of the command line")
	}
	runtime.KeepAlive(run)
}
