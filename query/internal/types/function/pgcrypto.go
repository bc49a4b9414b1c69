package function

import (
	"context"
	"crypto/hmac"
	"crypto/md5"
	"crypto/rand"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"hash"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/crypto/blowfish" //nolint:staticcheck // deprecated as a cipher; bcrypt is defined by it

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// cryptoFunctions are those of the extension pgcrypto for hashes and passwords.
var cryptoFunctions = []Scalar{
	{Name: "digest", Args: kind{text, text}, Result: bytea, call: namedDigest},
	{Name: "digest", Args: kind{bytea, text}, Result: bytea, call: namedDigest},
	{Name: "hmac", Args: kind{text, text, text}, Result: bytea, call: namedDigest},
	{Name: "hmac", Args: kind{bytea, bytea, text}, Result: bytea, call: namedDigest},
	{Name: "crypt", Args: kind{text, text}, Result: text, slowCall: crypt},
	{Name: "gen_salt", Args: kind{text}, Result: text, Volatile: true, call: generateSalt},
	{Name: "gen_salt", Args: kind{text, int4}, Result: text, Volatile: true, call: generateSalt},
	{Name: "gen_random_bytes", Args: kind{int4}, Result: bytea, Volatile: true, call: func(a args) (value.Value, error) {
		if n := a[0].Int(); n < 1 || n > 1024 {
			return value.Value{}, sqlstate.New(sqlstate.ExternalRoutineError, "Length not in range")
		}
		return value.NewBytes(string(randomBytes(int(a[0].Int())))), nil
	}},
}

var hashes = map[string]func() hash.Hash{
	"md5": md5.New, "sha1": sha1.New, "sha224": sha256.New224, "sha256": sha256.New, "sha384": sha512.New384, "sha512": sha512.New,
}

// namedDigest implements digest, and with a key as its second argument hmac.
func namedDigest(a args) (value.Value, error) {
	name := a[len(a)-1].Text()
	newHash := hashes[strings.ToLower(name)]
	if newHash == nil {
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "Cannot use %q: No such hash algorithm", name)
	}
	h := newHash()
	if len(a) == 3 {
		h = hmac.New(newHash, []byte(a[1].Text()))
	}
	_, _ = h.Write([]byte(a[0].Text())) // never fails
	return value.NewBytes(string(h.Sum(nil))), nil
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	return b
}

// The costs of bcrypt are logarithms of its rounds.
const (
	minBcryptCost     = 4
	defaultBcryptCost = 6
	maxBcryptCost     = 31
)

var (
	bcryptBase64 = base64.NewEncoding("./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789").WithPadding(base64.NoPadding)
	bcryptSalt   = regexp.MustCompile(`^\$2a\$(\d\d)\$([./A-Za-z0-9]{22})`)
)

// errNoBcrypt returns the error for a call with an algorithm other than bcrypt, the only supported one.
func errNoBcrypt(function string) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s with an algorithm other than bf is not supported", function)
}

// checkBcryptCost returns an error unless cost is from minBcryptCost to maxBcryptCost.
func checkBcryptCost(cost int) error {
	if cost < minBcryptCost || cost > maxBcryptCost {
		return sqlstate.New(sqlstate.InvalidParameterValue, "incorrect number of rounds: %d", cost)
	}
	return nil
}

// generateSalt implements gen_salt(algorithm [, cost]): it returns a random bcrypt salt. Only the algorithm bf is supported.
func generateSalt(a args) (value.Value, error) {
	switch strings.ToLower(a[0].Text()) {
	case "bf":
	case "des", "xdes", "md5":
		return value.Value{}, errNoBcrypt("gen_salt")
	default:
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "gen_salt: Unknown salt algorithm")
	}
	cost := defaultBcryptCost
	if len(a) > 1 && a[1].Int() != 0 {
		cost = int(a[1].Int())
	}
	return value.NewText(fmt.Sprintf("$2a$%02d$%s", cost, bcryptBase64.EncodeToString(randomBytes(16)))), checkBcryptCost(cost)
}

// crypt implements crypt(password, salt): it returns the bcrypt hash (Provos and Mazières, 1999), and refuses other
// algorithms. Package bcrypt cannot be used, as it takes no salt.
func crypt(ctx context.Context, a args) (value.Value, error) {
	m := bcryptSalt.FindStringSubmatch(a[1].Text())
	if m == nil && strings.HasPrefix(a[1].Text(), "$2a$") {
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "invalid salt")
	} else if m == nil {
		return value.Value{}, errNoBcrypt("crypt")
	}
	cost, _ := strconv.Atoi(m[1])
	if err := checkBcryptCost(cost); err != nil {
		return value.Value{}, err
	}
	salt, _ := bcryptBase64.DecodeString(m[2]) // the pattern has checked it
	key := append([]byte(a[0].Text()), 0)
	cipher, err := blowfish.NewSaltedCipher(key, salt)
	if err != nil {
		return value.Value{}, err
	}
	for range int64(1) << cost {
		interrupt.Check(ctx)
		blowfish.ExpandKey(key, cipher)
		blowfish.ExpandKey(salt, cipher)
	}
	sum := []byte("OrpheanBeholderScryDoubt")
	for i := range 64 * len(sum) / blowfish.BlockSize {
		block := sum[i/64*blowfish.BlockSize:]
		cipher.Encrypt(block, block)
	}
	return value.NewText("$2a$" + m[1] + "$" + bcryptBase64.EncodeToString(salt) + bcryptBase64.EncodeToString(sum[:len(sum)-1])), nil
}
