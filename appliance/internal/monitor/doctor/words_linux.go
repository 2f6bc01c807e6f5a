package doctor

const trustedCertificates = "SSL_CERT_FILE"
