package paths

import "testing"

func TestTheDevicesOfWindows(t *testing.T) {
	for name, want := range map[string]bool{
		"con": true, "NUL.txt": true, "aux.tar.gz": true, "prn": true, "Com1": true, "lpt²": true,
		"console": false, "com": false, "com10": false, "my.con": false,
	} {
		if got := IsWindowsDevice(name); got != want {
			t.Errorf("IsWindowsDevice(%q) = %t, want %t", name, got, want)
		}
	}
}
