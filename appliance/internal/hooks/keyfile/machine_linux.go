package keyfile

import "os"

func machineID() string { return firstText("/etc/machine-id", "/var/lib/dbus/machine-id") }

// firstText reads the first of the files that exists.
func firstText(files ...string) string {
	for _, file := range files {
		if text, err := os.ReadFile(file); err == nil {
			return string(text)
		}
	}
	return ""
}
