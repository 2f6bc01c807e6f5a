package identity

import (
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
)

// english has the 2,048 words of recovery phrases in alphabetical order. It is the list of BIP 39, unchanged, by Marek
// Palatinus, Pavol Rusnak, Aaron Voisine and Sean Bowe, under the MIT license.
//
//go:embed english.txt
var english string

// bitsPerWord is how many bits a word stands for.
const bitsPerWord = 11

// phraseOf returns the words for 16 to 32 bytes of entropy (BIP 39).
func phraseOf(entropy []byte) []string {
	sumBits := len(entropy) / 4 // the checksum has one bit for every 32
	hash := sha256.Sum256(entropy)
	bits := new(big.Int).SetBytes(append(slices.Clip(entropy), hash[0]))
	bits.Rsh(bits, uint(8-sumBits))
	list := strings.Fields(english)
	words := make([]string, 3*sumBits)
	for i := range slices.Backward(words) { // the lowest bits are the last word
		words[i] = list[new(big.Int).And(bits, big.NewInt(1<<bitsPerWord-1)).Int64()]
		bits.Rsh(bits, bitsPerWord)
	}
	return words
}

// checkPhrase returns an error unless words are a recovery phrase in English with the right checksum (BIP 39). Any
// other words would give a key, too, but not the wallet's key. The error does not contain them.
func checkPhrase(words []string) error {
	_, err := entropyOf(words)
	return err
}

// entropyOf is the inverse of phraseOf. Its errors are described at checkPhrase.
func entropyOf(words []string) ([]byte, error) {
	if len(words) < 12 || len(words) > 24 || len(words)%3 != 0 {
		return nil, fmt.Errorf("want a recovery phrase of 12 to 24 words, in steps of three, not %d", len(words))
	}
	list := strings.Fields(english)
	bits := new(big.Int)
	for i, word := range words {
		n, found := slices.BinarySearch(list, word)
		if !found {
			return nil, fmt.Errorf("word %d of the recovery phrase is mistyped: it is not in the English word list", i+1)
		}
		bits.Lsh(bits, bitsPerWord).Or(bits, big.NewInt(int64(n)))
	}
	sumBits := len(words) / 3 // one for each four bytes before them
	sum := new(big.Int).And(bits, big.NewInt(1<<sumBits-1)).Uint64()
	entropy := bits.Rsh(bits, uint(sumBits)).FillBytes(make([]byte, 4*sumBits))
	hash := sha256.Sum256(entropy)
	if uint64(hash[0]>>(8-sumBits)) != sum {
		return nil, errors.New("the checksum of the recovery phrase is wrong: check the words and their order, and number them if they stand in columns")
	}
	return entropy, nil
}
