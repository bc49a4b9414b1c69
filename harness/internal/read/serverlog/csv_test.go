package serverlog

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// csvLine returns a record of a csvlog.
func csvLine(second int, message string) string {
	return fmt.Sprintf(`2026-03-01 10:00:%02d.000 UTC,"u","shop",1,"[local]",a.1,1,"idle",2026-03-01 10:00:00 UTC,3/1,0,LOG,00000,"%s",,,,,,,,,"psql"`+"\n",
		second, strings.ReplaceAll(message, `"`, `""`))
}

func TestCSVLog(t *testing.T) {
	const odd = "select '\"a\",\r\n2026-03-01 10:00:00.000 UTC,'"
	first, last := csvLine(0, "statement: "+odd), csvLine(2, "statement: select 2")
	cut := csvLine(1, "statement: select cut")
	cut = cut[:strings.Index(cut, "cut")]
	header := "log_time,user_name,database_name,process_id,connection_from,session_id" + strings.Repeat(",more", 17) + "\n"
	for name, x := range map[string]struct {
		text            string
		broken, tooLong int
	}{
		"clean":            {text: first + last},
		"BOM and header":   {text: byteOrderMark + header + first + last},
		"BOM":              {text: byteOrderMark + first + last},
		"CRLF":             {text: strings.TrimSuffix(first, "\n") + "\r\n\r\n" + strings.TrimSuffix(last, "\n")},
		"cut at the end":   {text: first + last + cut, broken: 1},
		"cut by a crash":   {text: first + cut + "\n" + csvLine(1, "lost with it") + last, broken: 1},
		"cut at the start": {text: first + cut[30:] + "\nmore\n" + last, broken: 1},
		"too long":         {text: first + csvLine(1, "statement: "+strings.Repeat("x,\n", 1000)) + last, tooLong: 1},
		"too few columns":  {text: first + "2026-03-01 10:00:01.000 UTC,a\n" + last, broken: 1},
	} {
		all, l := read(t, write(t, "log.csv", []byte(x.text)))
		require.Equal(t, []string{"0s a.1 " + odd, "2s a.1 select 2"}, all, name)
		broken, tooLong := l.Broken()
		require.Equal(t, []int{x.broken, x.tooLong}, []int{broken, tooLong}, name)
	}
}
