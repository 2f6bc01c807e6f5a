package home

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/testenv"
)

func TestMain(m *testing.M) { testenv.Main(m) }
