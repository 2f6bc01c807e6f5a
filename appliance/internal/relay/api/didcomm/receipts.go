package didcomm

import (
	"context"
	"net/http"

	"github.com/holdmail/holdmail/appliance/internal/relay/receipts"
)

// receiptHeader has the receipt in the response to a part, and in the sender's next request.
const receiptHeader = "Holdmail-Receipt"

// withReceipts returns the context for the deposit of an envelope. In it the mailbox checks the receipt of the request,
// and puts the receipt for a part into the response.
func withReceipts(w http.ResponseWriter, r *http.Request) context.Context {
	return receipts.WithExchange(r.Context(), receipts.Exchange{
		Shown: r.Header.Get(receiptHeader),
		Give:  func(receipt string) { w.Header().Set(receiptHeader, receipt) },
	})
}
