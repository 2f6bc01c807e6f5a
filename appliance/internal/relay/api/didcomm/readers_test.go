package didcomm_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
)

func TestABystanderDoesNotCountAsTheReader(t *testing.T) {
	for members, want := range map[string]string{
		``: "[false]", `,"rawParts":true`: "[true]", `,"rawParts":true,"bystander":true`: "[]", `,"bystander":true`: "[]",
	} {
		var noted []bool
		r := newRelay("")
		r.api.NoteReader = func(_ context.Context, _ did.ID, takesRawParts bool) { noted = append(noted, takesRawParts) }
		response, _ := r.serve().call(t, "POST", fetchPath, signed(ann, "valid", "ann", members))
		if got := fmt.Sprint(noted); got != want || response.StatusCode != http.StatusOK {
			t.Errorf("with %q: got the notes %s and the status %d, want %s", members, got, response.StatusCode, want)
		}
	}
}
