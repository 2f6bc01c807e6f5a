package terminal

// ShellWord returns a word for a command that the reader may paste into sh, bash, zsh or fish. On Windows it is for PowerShell.
func ShellWord(word string) string {
	if plainWord().MatchString(word) {
		return word
	}
	return "'" + escapeQuotes(word) + "'"
}
