package didcrypt

// ContentKey opens one envelope, or the raw parts of one message.
type ContentKey []byte

// Reopen returns the message in an envelope of Encrypt to its sender, who cannot unwrap the recipient's key.
func Reopen(envelope []byte, key ContentKey) (Message, error) {
	content, err := ReopenRaw(envelope, key)
	if err != nil {
		return Message{}, err
	}
	return parseMessage(content)
}

// ReopenRaw is like Reopen, and returns the plaintext. For an envelope of a RawSealer, that is the piece.
func ReopenRaw(envelope []byte, key ContentKey) ([]byte, error) {
	e, err := decodeEnvelope(envelope)
	if err != nil {
		return nil, err
	}
	h, err := e.parseHeader()
	if err != nil {
		return nil, err
	}
	c, err := cipherNamed(h.Cipher)
	if err != nil {
		return nil, err
	}
	return c.open(&e, key)
}
