package appliance

import (
	"strings"
	"testing"
)

func TestCheckRefusesAnEngineWithoutAFile(t *testing.T) {
	for _, engine := range []string{"memory", "redis"} {
		c := testConfig(t)
		c.Engine = engine
		if _, err := Check(t.Context(), c); err == nil || !strings.Contains(err.Error(), "no file") {
			t.Errorf("Check with the engine %s = %v, want an error that says that there is no file", engine, err)
		}
	}
}
