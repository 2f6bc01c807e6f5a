package backupcmd

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/storage/bolt"
)

func TestCheckTriesNoDepositAtTheSizeLimit(t *testing.T) {
	settings, err := trialSettings()
	settings.DataFolder = t.TempDir()
	// No relay starts with this file, so an error shows that one was tried.
	if err := errors.Join(err, os.WriteFile(filepath.Join(settings.DataFolder, config.DatabaseName), []byte("no database"), 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, limit := range []error{nil, bolt.ErrAddressSpace} {
		err := trialBelowLimit(t.Context(), settings, func(int64) error { return limit })
		if tried := err != nil; tried != (limit == nil) {
			t.Errorf("with the limit %v, the trial ends with %v", limit, err)
		}
	}
}

func TestCommandsAdviseA64BitMachineAtTheSizeLimit(t *testing.T) {
	for _, explain := range []func(error) error{explainMigration, explainSalvage} {
		if err := explain(bolt.ErrAddressSpace); !strings.Contains(err.Error(), "64-bit") {
			t.Errorf("the advice is %q, want a 64-bit machine", err)
		}
	}
}
