package recovery

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
)

func TestMain(m *testing.M) { installedtest.Main(m) }
