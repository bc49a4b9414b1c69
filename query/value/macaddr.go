package value

import (
	"net"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

func init() {
	register(MACAddr, descriptor{
		info: info{
			Name: "macaddr", OID: 829, Format: 5, Overloads: true, BinaryBytes: 6, Class: 10024, Family: 1984,
			Samples: []string{"08:00:2b:01:02:03", "08-00-2B-01-02-04", "0800.2b01.0203", "ffffffffffff", "0:0:0:0:0:0", "1:2:3:4:5:100", "0800:2b01:0203"},
		},
		layout: LayoutTexts, parse: parseMACAddress, send: sendBytes, receive: receiveBytes,
		append: func(b []byte, v Value) []byte { return append(b, net.HardwareAddr(v.s).String()...) },
	})
}

// macLayouts are PostgreSQL's notations. N is a byte with any number of digits, and B one with up to two.
var macLayouts = sync.OnceValue(func() (list []*regexp.Regexp) {
	expand := strings.NewReplacer("N", `([[:xdigit:]]+)`, "B", `([[:xdigit:]]{2}|[[:xdigit:]]\b)`, ".", `\.`)
	for layout := range strings.FieldsSeq("N:N:N:N:N:N N-N-N-N-N-N BBB:BBB BBB-BBB BB.BB.BB BB-BB-BB BBBBBB") {
		list = append(list, regexp.MustCompile(`^\s*`+expand.Replace(layout)+`\s*$`))
	}
	return list
})

func parseMACAddress(text string, k Kind, _ Locale) (Value, error) {
	for _, layout := range macLayouts() {
		match := layout.FindStringSubmatch(text)
		if match == nil {
			continue
		}
		var address []byte
		for _, digits := range match[1:] {
			n, err := strconv.ParseUint(digits, 16, 8)
			if err != nil {
				return Value{}, sqlstate.New(sqlstate.NumericOutOfRange, "invalid octet value in \"macaddr\" value: %q", text)
			}
			address = append(address, byte(n))
		}
		return NewString(k, string(address)), nil
	}
	return Value{}, errInvalidText(text, k)
}
