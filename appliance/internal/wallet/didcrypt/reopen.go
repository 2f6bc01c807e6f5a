package didcrypt

// ContentKey opens one envelope, and no other.
type ContentKey []byte

// Reopen returns the message in an envelope of Encrypt to its sender, who cannot unwrap the recipient's key.
func Reopen(envelope []byte, key ContentKey) (Message, error) {
	e, err := decode[jwe](envelope, "the envelope")
	if err != nil {
		return Message{}, err
	}
	h, err := e.parseHeader()
	if err != nil {
		return Message{}, err
	}
	c, err := cipherNamed(h.Cipher)
	if err != nil {
		return Message{}, err
	}
	content, err := c.open(&e, key)
	if err != nil {
		return Message{}, err
	}
	return parseMessage(content)
}
