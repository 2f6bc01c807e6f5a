//go:build slow

package geotag

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"testing"
)

// scanned is a file on its way to the scripts of the pages, or back.
type scanned struct {
	Name      string `json:"name"`
	Content   []byte `json:"content"`
	IsUnclean bool   `json:"isUnclean"`
}

func TestThePagesAgree(t *testing.T) {
	all := vectors()
	for _, v := range mutants(100) {
		want, report := cleaned(t, v)
		all = append(all, vector{v.name, v.file, want, want, report.IsUnclean})
	}
	var files, results []scanned
	for _, v := range all {
		files = append(files, scanned{Name: v.name, Content: []byte(v.file)})
	}
	input, err := json.Marshal(files)
	if err != nil {
		t.Fatal(err)
	}
	node := exec.Command("node", "testdata/pages.mjs", "../../network/localpage")
	node.Stdin, node.Stderr = bytes.NewReader(input), os.Stderr
	output, err := node.Output()
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(output, &results); err != nil || len(results) != len(all) {
		t.Fatalf("got %d results, %v; want %d", len(results), err, len(all))
	}
	for i, v := range all {
		if got := results[i]; string(got.Content) != v.wantInPages || got.IsUnclean != v.isUnclean {
			t.Fatalf("%s: unclean is %v, want %v\nfile %.700q\n got %.700q\nwant %.700q", v.name, got.IsUnclean, v.isUnclean, v.file, got.Content, v.wantInPages)
		}
	}
}
