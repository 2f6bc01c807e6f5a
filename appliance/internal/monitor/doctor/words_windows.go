package doctor

const trustedCertificates = "the trusted root certificates of Windows"
