//go:build unix

package hookfile

import "os"

const appendFlag = os.O_APPEND
