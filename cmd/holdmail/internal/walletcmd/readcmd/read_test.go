package readcmd

import (
	"slices"
	"testing"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
)

func TestCommandLinesOfRead(t *testing.T) {
	for _, tt := range []struct{ line, want string }{
		{"read --last 2 --follow", ""},
		{"read --last=-1", "--last"},
		{"read --all --last 2", "either --all or --last"},
		{"read 1 --follow", "either numbers"},
		{"read ann --last 2 --follow --json", ""},
		{"read ann 1", "either numbers or one name"},
		{"read Aunt May", "in quotes"},
		{"read 99999999999999999999", "not the number of a message"},
		{"read --offline --look-up", "leave out --offline"},
	} {
		t.Run(tt.line, func(t *testing.T) {
			_, err := wallettest.Parse[struct {
				Read Read `cmd:""`
			}](t, tt.line)
			wallettest.WantError(t, err, tt.want)
		})
	}
}

func TestEarlierMessagesThatReadChooses(t *testing.T) {
	seen := []inbox.Entry{{Number: 1}, {Number: 3}, {Number: 4}}
	for _, tt := range []struct {
		name string
		read Read
		want []int
		err  string
	}{
		{"none", Read{}, nil, ""},
		{"all", Read{All: true}, []int{1, 3, 4}, ""},
		{"the last two", Read{Last: 2}, []int{3, 4}, ""},
		{"more than there are", Read{Last: 9}, []int{1, 3, 4}, ""},
		{"by number, in the order given", Read{Which: []argument{"4", "1"}}, []int{4, 1}, ""},
		{"a deleted message", Read{Which: []argument{"1", "2"}}, nil, "no message has the number 2"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			chosen, err := tt.read.choose(seen)
			wallettest.WantError(t, err, tt.err)
			var got []int
			for _, e := range chosen {
				got = append(got, e.Number)
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("numbers = %v, want %v", got, tt.want)
			}
		})
	}
}
