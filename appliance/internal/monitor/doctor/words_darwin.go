package doctor

const trustedCertificates = "the keychain"
