package publish_test

import (
	"flag"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/publish"
)

func TestPublishOnlyListedFlags(t *testing.T) {
	fs := flag.NewFlagSet("gate", flag.ContinueOnError)
	for _, name := range []string{"args", "prepare", "bench", "added-later"} {
		fs.String(name, "", "")
	}
	fs.Bool("all", false, "")
	for line, want := range map[string]string{
		"main --args=-key=a --all HEAD":          "main --args=ARGS --all HEAD",
		"-args -key=a -prepare b --bench --args": "--args=ARGS --prepare=PREPARE --bench --args",
		"--added-later a --bench=Put":            "--added-later=ADDED-LATER --bench=Put",
		"postgres://me:a@db1/shop":               "postgres://me:?@db1/shop",
	} {
		require.Equal(t, want, strings.Join(publish.Arguments(fs, strings.Fields(line)), " "))
	}
}

func TestPublishMessageWithoutGivenValues(t *testing.T) {
	t.Setenv("SHOP_KEY", "from-the-variable\nits-second-line")
	t.Setenv("SHOP_URL", "postgres://me:p%40ss-word@db1/shop")
	t.Setenv("PGOPTIONS", "-c app.key=from-an-option")
	given := []string{"-key=from-a-flag", "-mode", "test", "-size=100000", `SIGN=from-a-prefix curl -H "Authorization: Bearer from-a-header"`}
	for text, want := range map[string]string{
		"bad key from-the-variable, its-second-line":                "bad key $SHOP_KEY, $SHOP_KEY",
		"p@ss-word is wrong for postgres://me:p%40ss-word@db1/shop": "? is wrong for $SHOP_URL",
		`invalid value "from-an-option"`:                            `invalid value "$PGOPTIONS"`,
		"from-a-flag from-a-prefix from-a-header":                   "? ? ?",
		"the latest test of 100000":                                 "the latest ? of 100000",
		"redis://:a@db1 https://a@git/x me:a@tcp(db1)/shop":         "redis://:?@db1 https://?@git/x me:?@tcp(db1)/shop",
		"host=db1 password='a b' port=1 db1/?sslpassword=a&b":       "host=db1 password=? port=1 db1/?sslpassword=?&b",
	} {
		require.Equal(t, want, publish.Message(text, given...))
	}
}

func TestPublishOnlyListedLines(t *testing.T) {
	const results = "goos: linux\r\npkg: a.b/shop\n\nUnit x/op better=lower\nBenchmarkShop/db=shop-2 \t 100\t 5.5 ns/op\t 1e+06 x/op\nPASS\nok  \ta.b/shop\t0.1s\n"
	require.Equal(t, results, publish.Results("dsn: a\n# b\nBenchmarkShop-2 \tc\n    a_test.go:1: d\n"+results+"panic: e\n"))

	const stack = "goroutine 1 [running]:\na.b/shop.(*T).Put({0x1, 0x2?})\n\t/shop/a.go:1 +0x1\n"
	require.Equal(t, results+stack+"BenchmarkShop-2 \topen ?: 100\t 5 shop/op\n", publish.Output(results+stack+"BenchmarkShop-2 \topen shop: 100\t 5 shop/op\n", "-db=shop"))
}
