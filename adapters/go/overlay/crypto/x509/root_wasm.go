//go:build wasip1

// The roots of a task: those of its node, and those that its image has in the usual folders.

package x509

import (
	"encoding/asn1"
	"internal/wasi"
	"os"
)

var (
	certFiles       []string
	certDirectories = []string{"/etc/ssl/certs", "/usr/local/share/ca-certificates"}
)

// loadSystemRoots leaves out those of the node if a variable names others.
func loadSystemRoots() (*CertPool, error) {
	roots, err := loadRootsOfImage()
	if err != nil || os.Getenv("SSL_CERT_FILE") != "" || os.Getenv("SSL_CERT_DIR") != "" {
		return roots, err
	}

	for rest := readAuthorities(); len(rest) > 0; {
		var next asn1.RawValue
		if rest, err = asn1.Unmarshal(rest, &next); err != nil {
			return nil, err
		}
		// As on Linux, a root that Go does not understand is left out.
		if root, err := ParseCertificate(next.FullBytes); err == nil {
			roots.AddCert(root)
		}
	}
	return roots, nil
}

func readAuthorities() (all []byte) {
	stream := wasi.Authorities()
	defer wasi.DropInput(stream)

	buffer := make([]byte, 32<<10)
	for {
		count, state := wasi.ReadWaiting(stream, buffer)
		if state != wasi.Open {
			return all
		}
		all = append(all, buffer[:count]...)
	}
}
