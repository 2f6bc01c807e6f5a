package httpsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/status"
)

// Names returns the domains and IP addresses that the certificates are for.
func (c *Set) Names() []string {
	switch {
	case c == nil:
		return nil
	case c.files == nil:
		return slices.DeleteFunc(slices.Clone(c.settings.Domains), func(domain string) bool { return c.ordered(domain) == nil })
	}
	return namesIn(c.fromFiles())
}

// NamesInFile returns the names of the first certificate in a PEM file, or none if it cannot be read.
func NamesInFile(path string) []string {
	if stat, err := os.Stat(path); err != nil || !stat.Mode().IsRegular() { // reading a pipe would block
		return nil
	}
	text, _ := os.ReadFile(path) // an error leaves no block
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if leaf, err := x509.ParseCertificate(block.Bytes); err == nil {
			return namesIn(leaf)
		}
	}
	return nil
}

func namesIn(leaf *x509.Certificate) (names []string) {
	for _, name := range leaf.DNSNames {
		names = append(names, strings.ToLower(name))
	}
	for _, ip := range leaf.IPAddresses {
		names = append(names, ip.String())
	}
	return names
}

func (c *Set) fromFiles() *x509.Certificate {
	pair, _ := c.files.Certificate(nil) // never fails
	return pair.Leaf
}

// ordered returns the certificate that the ACME server has issued for a domain, or nil.
func (c *Set) ordered(domain string) *x509.Certificate {
	pair, err := c.keeper.Certificate(&tls.ClientHelloInfo{ServerName: domain})
	// Until a domain has a certificate, the relay answers with the certificate of another domain, or with none.
	if err != nil || pair.Leaf.VerifyHostname(domain) != nil {
		return nil
	}
	return pair.Leaf
}

// Status returns the certificate from files, or one for each domain.
func (c *Set) Status() (all []status.Certificate) {
	if c == nil {
		return nil
	}
	if c.files != nil {
		leaf := c.fromFiles()
		return []status.Certificate{{
			Domain: strings.Join(c.Names(), ","), File: c.settings.CertFile,
			Starts: new(leaf.NotBefore), Expires: new(leaf.NotAfter), Failure: c.files.Problem(),
		}}
	}
	for _, domain := range c.settings.Domains {
		s := status.Certificate{Domain: domain}
		// The plan is read first, so that the serial number of a new certificate never comes with the old dates.
		if r := c.keeper.Renewal(domain); r.Serial != "" {
			s.Renewal = new(status.Renewal(r))
		}
		if leaf := c.ordered(domain); leaf != nil {
			s.Starts, s.Expires = new(leaf.NotBefore), new(leaf.NotAfter)
		}
		if f, failed := c.keeper.Failure(domain); failed {
			s.Failure, s.LastFailure, s.NextTry, s.Limited, s.Unreached = f.Cause, &f.Time, &f.NextTry, f.Limited, f.Unreached
		}
		all = append(all, s)
	}
	return all
}
