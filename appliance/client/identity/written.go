package identity

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

const (
	// minWords is how many words make a text look like a recovery phrase.
	minWords = 9
	// uniqueLetters is how many letters tell a word of the list from all others.
	uniqueLetters = 4
)

// writtenWord is a word of a phrase as a person has written it.
type writtenWord struct {
	number  int // its place in the phrase, from 1
	letters string
}

// phrasesIn returns the whole text and each run of twelve words in it, as far as they have the checksum of a recovery
// phrase, or else an error. One run in 16 has it by chance, so only an endpoint can tell which is the phrase of an
// address.
func phrasesIn(text string) (phrases [][]string, err error) {
	written := splitPhrase(text)
	if len(written) < minWords {
		return nil, errors.New("want a recovery phrase of 12 words")
	}
	if words, err := checkedWords(slices.Clone(written)); err == nil {
		phrases = append(phrases, words)
	} else if len(written) <= addressWords {
		return nil, err
	}
	for end := addressWords; end <= len(written); end++ {
		if words, err := checkedWords(numberedFromOne(written[end-addressWords : end])); err == nil {
			phrases = append(phrases, words)
		}
	}
	if phrases == nil {
		return nil, errors.New("no 12 words in a row are a recovery phrase: to learn which word is wrong, leave out all other text")
	}
	return phrases, nil
}

// numberedFromOne returns a copy of a run of words, whose numbers do not count the text before it.
func numberedFromOne(run []writtenWord) []writtenWord {
	run = slices.Clone(run)
	before := slices.MinFunc(run, byNumber).number - 1
	for i := range run {
		run[i].number -= before
	}
	return run
}

func byNumber(a, b writtenWord) int { return a.number - b.number }

// checkedWords is like wholeWords, and also returns an error unless the words are a recovery phrase.
func checkedWords(written []writtenWord) ([]string, error) {
	words, err := wholeWords(written)
	if err != nil {
		return nil, err
	}
	return words, checkPhrase(words)
}

// phraseWords returns the whole words of a text in lower case, in the order of their numbers. It returns neither words nor an
// error if the text does not look like a recovery phrase. The error contains no word.
func phraseWords(text string) ([]string, error) {
	written := splitPhrase(text)
	if len(written) < minWords {
		return nil, nil
	}
	return wholeWords(written)
}

// wholeWords sorts written words by their numbers, and completes those that are shortened.
func wholeWords(written []writtenWord) ([]string, error) {
	slices.SortStableFunc(written, byNumber)
	list := strings.Fields(english)
	words := make([]string, len(written))
	for i, w := range written {
		switch {
		case w.number == 0:
			return nil, errors.New("the words of the recovery phrase must be numbered from 1")
		case w.number <= i:
			return nil, fmt.Errorf("two words of the recovery phrase have the number %d: write its own number before each word", w.number)
		case w.number > i+1:
			return nil, fmt.Errorf("no word of the recovery phrase has the number %d", i+1)
		}
		at, whole := slices.BinarySearch(list, w.letters)
		isStart := at < len(list) && strings.HasPrefix(list[at], w.letters)
		switch {
		case !isStart:
			words[i] = w.letters // entropyOf reports it
		case !whole && len(w.letters) < uniqueLetters:
			return nil, fmt.Errorf("word %d of the recovery phrase is too short to tell it from others: write its first four letters", w.number)
		default:
			words[i] = list[at]
		}
	}
	return words, nil
}

// splitPhrase returns the words of a text, between which any marks may stand. A word without a number before it follows the
// word before.
func splitPhrase(text string) (words []writtenWord) {
	next := 1
	for _, field := range strings.FieldsFunc(text, func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) }) {
		letters := strings.TrimLeft(field, "0123456789")
		if number, err := strconv.ParseUint(strings.TrimSuffix(field, letters), 10, 16); err == nil {
			next = int(number)
		}
		if letters != "" {
			words = append(words, writtenWord{next, letters})
			next++
		}
	}
	return words
}
