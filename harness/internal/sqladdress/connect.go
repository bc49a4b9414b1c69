package sqladdress

import (
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// Connect is like pgconn.ConnectConfig, but the text of its error has each cause once.
func Connect(ctx context.Context, config *pgconn.Config) (*pgconn.PgConn, error) {
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return nil, connectError{err}
	}
	return conn, nil
}

// A connectError shortens an error of pgconn, which has a line for each attempt. By default pgconn tries each address twice: with
// TLS and without.
type connectError struct{ error }

func (e connectError) Unwrap() error { return e.error }

// Error omits repeated lines, and the refusal of TLS by a server that was also tried without it.
func (e connectError) Error() string {
	lines := strings.Split(e.error.Error(), "\n\t")
	heading, attempts := lines[0], lines[1:]
	var causes []string
	for _, attempt := range attempts {
		address, refusedTLS := strings.CutSuffix(attempt, "tls error: server refused TLS connection") // pgconn has no type for it
		hasOtherCause := refusedTLS && slices.ContainsFunc(attempts, func(other string) bool {
			return other != attempt && strings.HasPrefix(other, address)
		})
		if !hasOtherCause && !slices.Contains(causes, attempt) {
			causes = append(causes, attempt)
		}
	}
	if len(causes) == 1 {
		return heading + " " + causes[0]
	}
	return strings.Join(append([]string{heading}, causes...), "\n\t")
}
