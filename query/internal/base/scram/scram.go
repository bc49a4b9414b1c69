package scram

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Method is the SASL mechanism of all secrets.
const Method = "SCRAM-SHA-256"

// Iterations is the PBKDF2 iteration count of new secrets, the same as in PostgreSQL.
const Iterations = 4096

// A Secret is a SCRAM verifier. The zero Secret matches no password.
type Secret struct {
	Iterations        int
	Salt              []byte
	Stored, ServerKey []byte
}

// New returns the secret of a password, with a new random salt.
func New(password string) (Secret, error) {
	s := Secret{Iterations: Iterations, Salt: make([]byte, 16)}
	_, _ = rand.Read(s.Salt) // never fails
	return s, s.derive(password)
}

// derive sets Stored and ServerKey from a password, with the secret's Salt and Iterations.
func (s *Secret) derive(password string) error {
	salted, err := pbkdf2.Key(sha256.New, saslprep(password), s.Salt, s.Iterations, sha256.Size)
	if err != nil {
		return fmt.Errorf("scram: secret: %w", err)
	}
	stored := sha256.Sum256(MAC(salted, "Client Key"))
	s.Stored, s.ServerKey = stored[:], MAC(salted, "Server Key")
	return nil
}

// Fits reports whether a password matches the secret.
func (s *Secret) Fits(password string) bool {
	c := Secret{Iterations: s.Iterations, Salt: s.Salt}
	return c.derive(password) == nil && hmac.Equal(c.Stored, s.Stored)
}

// Parse parses the result of String. The format is that of pg_authid.rolpassword in PostgreSQL.
func Parse(text string) (Secret, error) {
	method, rest, _ := strings.Cut(text, "$")
	head, keys, _ := strings.Cut(rest, "$")
	n, salt, _ := strings.Cut(head, ":")
	stored, server, _ := strings.Cut(keys, ":")
	var s Secret
	var errs [4]error
	s.Iterations, errs[0] = strconv.Atoi(n)
	s.Salt, errs[1] = base64.StdEncoding.DecodeString(salt)
	s.Stored, errs[2] = base64.StdEncoding.DecodeString(stored)
	s.ServerKey, errs[3] = base64.StdEncoding.DecodeString(server)
	if err := errors.Join(errs[:]...); err != nil || method != Method || s.Iterations < 1 || len(s.Salt) == 0 || len(s.Stored) != sha256.Size || len(s.ServerKey) != sha256.Size {
		return Secret{}, errors.New("malformed secret, expected SCRAM-SHA-256$iterations:salt$key:key") // without the text, which is confidential
	}
	return s, nil
}

// String returns the secret in the format of Parse.
func (s *Secret) String() string {
	text := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("%s$%d:%s$%s:%s", Method, s.Iterations, text(s.Salt), text(s.Stored), text(s.ServerKey))
}

// MAC returns the HMAC-SHA-256 of a text.
func MAC(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}
