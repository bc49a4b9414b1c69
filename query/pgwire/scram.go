package pgwire

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/scram"
)

// The SASL mechanisms. With the second one the client verifies that it talks to the owner of the server's certificate,
// and not to a man in the middle (channel binding).
const (
	scramSHA256     = scram.Method
	scramSHA256Plus = "SCRAM-SHA-256-PLUS"
)

// endPointFlag is the GS2 flag of a client that uses channel binding with the server's certificate (RFC 5929).
const endPointFlag = "p=tls-server-end-point"

// channelBinding returns the tls-server-end-point data of the server's certificate: its hash by the hash function of its
// signature, or by SHA-256 instead of MD5 and SHA-1. It returns nil if clients may see different certificates, or if the
// function is unknown; channel binding is then not offered.
func channelBinding(c *tls.Config) []byte {
	if c == nil || len(c.Certificates) != 1 || c.GetCertificate != nil || c.GetConfigForClient != nil || len(c.Certificates[0].Certificate) == 0 {
		return nil
	}
	cert, err := x509.ParseCertificate(c.Certificates[0].Certificate[0])
	if err != nil {
		return nil
	}
	switch cert.SignatureAlgorithm {
	case x509.MD5WithRSA, x509.SHA1WithRSA, x509.ECDSAWithSHA1, x509.SHA256WithRSA, x509.SHA256WithRSAPSS, x509.ECDSAWithSHA256:
		sum := sha256.Sum256(cert.Raw)
		return sum[:]
	case x509.SHA384WithRSA, x509.SHA384WithRSAPSS, x509.ECDSAWithSHA384:
		sum := sha512.Sum384(cert.Raw)
		return sum[:]
	case x509.SHA512WithRSA, x509.SHA512WithRSAPSS, x509.ECDSAWithSHA512:
		sum := sha512.Sum512(cert.Raw)
		return sum[:]
	}
	return nil
}

// A Secret is a SCRAM verifier (RFC 5802): the server can check a password with it, but cannot authenticate elsewhere.
// The zero Secret matches no password.
type Secret struct{ of scram.Secret }

// NewSecret returns the secret of a password, with a new random salt.
func NewSecret(password string) (Secret, error) {
	s, err := scram.New(password)
	return Secret{s}, err
}

// ParseSecret parses the result of String. The format is that of pg_authid.rolpassword in PostgreSQL.
func ParseSecret(text string) (Secret, error) {
	s, err := scram.Parse(text)
	if err != nil {
		return Secret{}, fmt.Errorf("pgwire: %w", err)
	}
	return Secret{s}, nil
}

// String returns the secret in the format of ParseSecret.
func (s Secret) String() string { return s.of.String() }

// Decoy returns a value for Options.Decoy that is the same on all servers with the same users. It has the most frequent
// number of iterations, so that unknown users do not stand out. There must be at least one user.
func Decoy(users map[string]Secret) Secret {
	d, often, all := Secret{}, map[int]int{}, sha256.New()
	for _, name := range slices.Sorted(maps.Keys(users)) {
		u := users[name]
		all.Write([]byte(name + " " + u.String() + "\n"))
		if often[u.of.Iterations]++; often[u.of.Iterations] > often[d.of.Iterations] {
			d.of.Iterations = u.of.Iterations
		}
	}
	d.of.Stored = all.Sum(nil)
	return d
}

// A scramExchange is the server's side of a SCRAM authentication. respondToFirst returns the response to the client's
// first message, and respondToFinal that to its last one.
type scramExchange struct {
	secret          scram.Secret
	nonce           string
	clientFirstBare string // client-first-message-bare
	serverFirst     string // server-first-message
	gs2Header       string // gs2-header

	bindingOffered bool   // channel binding was offered
	bindingData    []byte // the channel binding data, nil if the client does not use it
}

var errScram = errors.New("malformed SCRAM message")

// respondToFirst checks the client-first-message, and returns the server-first-message.
func (x *scramExchange) respondToFirst(client string) (string, error) {
	parts := strings.SplitN(client, ",", 3)
	if len(parts) != 3 || parts[1] != "" || (parts[0] == endPointFlag) != (x.bindingData != nil) || x.bindingData == nil && parts[0] != "n" && parts[0] != "y" {
		return "", errScram
	}
	if parts[0] == "y" && x.bindingOffered {
		return "", errors.New("the client did not receive this server's offer of SCRAM channel binding, which indicates a man in the middle")
	}
	x.gs2Header, x.clientFirstBare = parts[0]+",,", parts[2]
	fields := strings.Split(x.clientFirstBare, ",")
	if len(fields) < 2 || !strings.HasPrefix(fields[0], "n=") || !strings.HasPrefix(fields[1], "r=") || len(fields[1]) < 10 {
		return "", errScram
	}
	x.nonce = fields[1][2:] + rand.Text()
	x.serverFirst = fmt.Sprintf("r=%s,s=%s,i=%d", x.nonce, base64.StdEncoding.EncodeToString(x.secret.Salt), x.secret.Iterations)
	return x.serverFirst, nil
}

// respondToFinal verifies the proof in the client-final-message, and returns the server-final-message. It returns false
// if the password is wrong.
func (x *scramExchange) respondToFinal(client string) (string, bool, error) {
	without, proof, found := strings.Cut(client, ",p=")
	sent, err := base64.StdEncoding.DecodeString(proof)
	if !found || err != nil || len(sent) != sha256.Size || without != "c="+base64.StdEncoding.EncodeToString(append([]byte(x.gs2Header), x.bindingData...))+",r="+x.nonce {
		return "", false, errScram
	}
	all := x.clientFirstBare + "," + x.serverFirst + "," + without
	key := make([]byte, sha256.Size)
	subtle.XORBytes(key, sent, scram.MAC(x.secret.Stored, all))
	stored := sha256.Sum256(key)
	if subtle.ConstantTimeCompare(stored[:], x.secret.Stored) != 1 {
		return "", false, nil
	}
	return "v=" + base64.StdEncoding.EncodeToString(scram.MAC(x.secret.ServerKey, all)), true, nil
}
