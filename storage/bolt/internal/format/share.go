package format

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/layered"
)

// Share says which parts of the store a copy counts towards, besides its mailbox. Zero is
// mail of clients that cannot be told apart, and mail of versions 1 and 2, which counts towards
// no part.
type Share uint16

const (
	// SourceBits is the length of the keyed hash that stands for a source. It is short, so
	// that a stolen file does not reveal who wrote to whom: a thief who also has the key, and
	// tries all IPv4 addresses, finds four million for each message. The price is that a
	// source shares its part with one in a thousand others.
	SourceBits = 10

	FromSource Share = 1 << SourceBits // the lower bits are the hash
	FromOnion  Share = 1 << (SourceBits + 1)
	ToNewOwner Share = 1 << (SourceBits + 2) // the owner was not known at the deposit
	IsExtra    Share = 1 << (SourceBits + 3) // the copy is a storage.Extra
	ToStranger Share = 1 << (SourceBits + 4) // it is an extra copy, and its owner was neither known nor listed

	IsShortened Share = 1 << (SourceBits + 5) // the envelope was Shortened; this bit counts towards no part

	MailboxesKey Share = 1 // no copy has it; it names the saved number of mailboxes
)

// Source returns the part of the share that depends on the source.
func (s Share) Source() Share { return s & (ToNewOwner - 1) }

// Key returns the key of the share's totals in ShareBucket.
func (s Share) Key() []byte { return binary.BigEndian.AppendUint16(nil, uint16(s)) }

// Save puts the share's totals into b.
func (s Share) Save(b layered.Tree, held storage.Totals) error {
	return b.Put(s.Key(), WithSum(s.Key(), EncodeTotals(held)))
}

// CheckShareKey returns an error if a damaged page leads to the keys, and pages, of other buckets.
func CheckShareKey(key, _ []byte) error {
	if len(key) != 2 {
		return fmt.Errorf("the totals of the shares: %w", storage.ErrDamaged)
	}
	return nil
}

// DecodeShare returns the totals that Save has written, or zero if b is nil.
func DecodeShare(key, b []byte) (t storage.Totals, err error) {
	if b == nil {
		return t, nil
	}
	if b, err = sizedValue(key, b, totalsBytes); err != nil {
		return t, err
	}
	return DecodeTotals(b)
}

func checkShare(key, value []byte) error {
	_, err := DecodeShare(key, value)
	return cmp.Or(CheckShareKey(key, value), err)
}
