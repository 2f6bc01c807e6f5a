package keyfile

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/holdmail/holdmail/storage/durable"
)

// ErrOtherComputer means that a key file is a copy from another computer. If both fetched deliveries, each would get a
// part of them, and remove the hooks of the other.
var ErrOtherComputer = errors.New("this pairing belongs to another computer")

// Computer is the computer that a pairing belongs to. The zero value stands for any computer.
type Computer struct {
	ID   string `json:"id"`   // follows from its machine id, and does not reveal it
	Name string `json:"name"` // its host name when it was bound, for people
}

// ThisComputer returns the computer on which the program runs, or the zero value if that has no machine id.
func ThisComputer() Computer { return computerWith(machineID()) }

// computerWith returns this computer, given its machine id in hex.
func computerWith(machineID string) Computer {
	id, err := hex.DecodeString(strings.TrimSpace(machineID))
	if err != nil || len(id) == 0 { // as in the image of a container
		return Computer{}
	}
	mac := hmac.New(sha256.New, id) // as machine-id(5) asks
	mac.Write([]byte("holdmail pairing"))
	name, _ := os.Hostname()
	return Computer{hex.EncodeToString(mac.Sum(nil)[:16]), name}
}

// Check reports whether the key file at path is bound to a computer. It returns ErrOtherComputer if that computer is not c.
func Check(path string, c Computer) (bound bool, err error) {
	text, err := Read(path)
	if err != nil {
		return false, err
	}
	var file struct{ Computer Computer }
	if err := json.Unmarshal(text, &file); err != nil {
		return false, fmt.Errorf("%s is not a key file of holdmail pair: its computer is malformed", path)
	}
	if own := file.Computer; own.ID != "" && c.ID != "" && own.ID != c.ID {
		return true, fmt.Errorf("%s: %w, %.64q", path, ErrOtherComputer, own.Name)
	}
	return file.Computer.ID != "", nil
}

// Bind makes the key file at path belong to a computer. The key stays as it is, and the file is whole after a crash.
func Bind(path string, c Computer) error {
	text, err := Read(path)
	if err != nil {
		return err
	}
	if text, err = withComputer(text, c); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return durable.TextFile{Path: path}.Replace(string(text))
}

// withComputer returns the text of a key file that belongs to a computer.
func withComputer(text []byte, c Computer) (_ []byte, err error) {
	var members map[string]json.RawMessage
	if json.Unmarshal(text, &members) != nil || members == nil {
		return nil, errors.New("it is not a key file of holdmail pair")
	}
	if members["computer"], err = json.Marshal(c); err != nil {
		return nil, err
	}
	if c == (Computer{}) {
		delete(members, "computer")
	}
	text, err = json.MarshalIndent(members, "", "  ")
	return append(text, '\n'), err
}
