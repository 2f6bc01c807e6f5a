package spelling

import "testing"

func TestDistanceStopsAtItsLimit(t *testing.T) {
	for _, tt := range []struct {
		a, b        string
		limit, want int
	}{
		{"PORT", "port", 3, 0}, {"PROT", "PORT", 3, 1}, {"POR", "PORT", 3, 1}, {"XPORTX", "PORT", 3, 2}, {"", "AB", 3, 2},
		{"OPTR", "PORT", 3, 2}, {"A_", "A\x7f", 3, 1}, {"ABCDEF", "UVWXYZ", 3, 3}, {"ABCDEF", "UVWXYZ", 9, 6}, {"A", "ABCDEF", 2, 2},
	} {
		if got := Distance(tt.a, tt.b, tt.limit); got != tt.want {
			t.Errorf("Distance(%q, %q, %d) = %d, want %d", tt.a, tt.b, tt.limit, got, tt.want)
		}
	}
}
