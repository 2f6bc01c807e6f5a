package wallet

import "fmt"

// PrintLines prints each line on standard output.
func PrintLines(lines []string) error {
	for _, line := range lines {
		if _, err := fmt.Println(line); err != nil {
			return err
		}
	}
	return nil
}
