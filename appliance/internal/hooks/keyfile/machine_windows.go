package keyfile

import (
	"strings"

	"golang.org/x/sys/windows/registry"
)

// machineID returns the id that Windows gets when it is installed.
func machineID() string {
	key, err := registry.OpenKey(registry.LOCAL_MACHINE, `SOFTWARE\Microsoft\Cryptography`, registry.QUERY_VALUE|registry.WOW64_64KEY)
	if err != nil {
		return ""
	}
	defer key.Close()
	id, _, _ := key.GetStringValue("MachineGuid") // "" after an error
	return strings.ReplaceAll(strings.Trim(id, "{}"), "-", "")
}
