package metrics

import (
	"bytes"
	"fmt"
	"strings"
)

// text is in the format of Prometheus.
type text struct{ bytes.Buffer }

func (t *text) gauge(name, help string, value int64, labels ...string) {
	t.family(name, "gauge", help)
	t.sample(name, value, labels...)
}

func (t *text) counter(name, help string, value int64) {
	t.family(name, "counter", help)
	t.sample(name, value)
}

// family begins a metric, whose samples must follow.
func (t *text) family(name, kind, help string) {
	fmt.Fprintf(t, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, kind)
}

// sample adds a value. The labels are names, each followed by its value, which may be any text.
func (t *text) sample(name string, value int64, labels ...string) {
	t.WriteString(name)
	for i := 0; i < len(labels); i += 2 {
		separator := ","
		if i == 0 {
			separator = "{"
		}
		escaped := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(strings.ToValidUTF8(labels[i+1], "?"))
		fmt.Fprintf(t, `%s%s="%s"`, separator, labels[i], escaped)
	}
	if len(labels) > 0 {
		t.WriteByte('}')
	}
	fmt.Fprintf(t, " %d\n", value)
}
