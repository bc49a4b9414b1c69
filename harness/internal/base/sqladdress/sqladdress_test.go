package sqladdress_test

import (
	"crypto/tls"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
)

func TestSQLAddressFormsParse(t *testing.T) {
	for _, address := range []string{
		"127.0.0.1:5433", "me@127.0.0.1:5433/shop", "postgresql://me:a%20b@[::1]:5433/shop",
		`host=127.0.0.1 port = 5433 user=me password='a b\'+&' dbname=shop sslmode=disable`, "host=/run/db dbname=shop",
		"me:secret@127.0.0.1/shop?sslmode=disable", "dbname=shop", "postgres:///shop",
	} {
		_, err := sqladdress.Parse(address)
		require.NoError(t, err, address)
	}
}

func TestSQLAddressOptionsWithoutSchemeAreNoKeywords(t *testing.T) {
	config, err := sqladdress.Parse("me:secret@db1:5433/shop?sslmode=disable")
	require.NoError(t, err)
	require.Equal(t, []string{"db1", "secret", "shop"}, []string{config.Host, config.Password, config.Database})
}

func TestSQLAddressKeywordsOfLibpqAreNoSettings(t *testing.T) {
	config, err := sqladdress.ParseNode("host=db1 hostaddr=127.0.0.2 sslmode=verify-full keepalives=1 keepalives_idle=30 gssencmode=disable fallback_application_name=job "+
		"tcp_user_timeout=10 sslcompression=0 ssl_min_protocol_version=TLSv1.3 client_encoding=auto work_mem=1MB", "phantom")
	require.NoError(t, err)
	require.Equal(t, map[string]string{"application_name": "job", "client_encoding": "UTF8", "work_mem": "1MB"}, config.RuntimeParams)
	require.Equal(t, []any{"127.0.0.2", "db1", uint16(tls.VersionTLS13)}, []any{config.Host, config.TLSConfig.ServerName, config.TLSConfig.MinVersion})

	for _, address := range []string{"hostaddr=::1 sslmode=require", "postgres:///shop?hostaddr=::1&sslmode=require", "host=/run/db hostaddr=::1 sslmode=require"} {
		config, err := sqladdress.Parse(address)
		require.NoError(t, err, address)
		require.Equal(t, "::1", config.Host, address)
		require.NotNil(t, config.TLSConfig, address)
	}
	for keyword, value := range map[string]string{"gssencmode": "require", "sslcrl": "a.crl", "requirepeer": "postgres", "hostaddr": "db2", "keepalives_idle": "soon", "ssl_max_protocol_version": "2"} {
		_, err := sqladdress.Parse("host=db1 " + keyword + "=" + value)
		require.ErrorContains(t, err, keyword)
	}
}
