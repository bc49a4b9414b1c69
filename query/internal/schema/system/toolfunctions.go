package system

import (
	"maps"
	"math/big"
	"regexp"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// init registers the functions that administration and monitoring tools call.
func init() {
	texts, lsn := value.ArrayOf(text), typesByName["pg_lsn"].valueType()
	maps.Copy(functions, map[string][]catalogFunction{
		PrivilegeRecords:      {{kindList{value.Array, value.Text}, texts, privilegeRecords}},
		RowEstimate:           {{kindList{value.Int8, value.Text}, value.Type{Kind: value.Float4}, rowEstimate}},
		"parse_ident":         {{kindList{value.Text}, texts, parseIdentifier}, {kindList{value.Text, value.Bool}, texts, parseIdentifier}},
		"oidvectortypes":      {{kindList{value.Text}, text, vectorTypes}},
		"bpchar":              {{kindList{value.Text}, text, func(_ *pgCatalog, a values) (value.Value, error) { return a[0], nil }}}, // of a "char"
		"pg_describe_object":  {{kindList{value.Int8, value.Int8, value.Int4}, text, describeObject}},
		"phantom_sharding":    {{kindList{value.Int8}, text, shardingText}},
		"pg_char_to_encoding": {{kindList{value.Text}, value.Type{Kind: value.Int4}, encodingNumber}},
		"pg_lsn": {{kindList{value.Text}, lsn, func(_ *pgCatalog, a values) (value.Value, error) {
			_, err := parseWALPosition(a[0].Text())
			return a[0], err
		}}},

		// There is no PostgreSQL WAL and no log file, and scans are not counted.
		"pg_current_wal_lsn":            constantFunction(value.Value{}, lsn, nil),
		"pg_current_wal_insert_lsn":     constantFunction(value.Value{}, lsn, nil),
		"pg_current_wal_flush_lsn":      constantFunction(value.Value{}, lsn, nil),
		"pg_last_wal_receive_lsn":       constantFunction(value.Value{}, lsn, nil),
		"pg_last_wal_replay_lsn":        constantFunction(value.Value{}, lsn, nil),
		"pg_last_xact_replay_timestamp": constantFunction(value.Value{}, value.Type{Kind: value.TimestampTZ}, nil),
		"pg_is_wal_replay_paused":       constantFunction(value.NewBool(false), truth, nil),
		WALDistance:                     {{kindList{value.Text, value.Text}, value.Type{Kind: value.Numeric}, walDistance}},
		"pg_current_logfile":            constantFunction(value.Value{}, text, nil, kindList{value.Text}),
		"pg_stat_get_numscans":          constantFunction(value.Value{}, long, kindList{value.Int8}),
	})
}

// identifierPart matches the first part of a qualified name, and the dot after it.
var identifierPart = regexp.MustCompile(`^\s*(?:"((?:[^"]|"")+)"|([A-Za-z_[:^ascii:]][\w$[:^ascii:]]*))\s*(\.?)`)

// parseIdentifier implements parse_ident. If its second argument is false, any text may follow the name.
func parseIdentifier(_ *pgCatalog, a values) (value.Value, error) {
	var parts values
	for rest := a[0].Text(); ; {
		m := identifierPart.FindStringSubmatch(rest)
		if m == nil {
			break
		}
		parts, rest = append(parts, value.NewText(strings.ReplaceAll(m[1], `""`, `"`)+lowerASCII(m[2]))), rest[len(m[0]):]
		if m[3] != "" {
			continue
		}
		if rest == "" || len(a) > 1 && !a[1].Bool() {
			return value.NewArray(parts), nil
		}
		break
	}
	return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "string is not a valid identifier: %q", a[0].Text())
}

// lowerASCII folds a name without quotes as the grammar does, which leaves letters beyond ASCII alone.
func lowerASCII(name string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, name)
}

// vectorTypes implements oidvectortypes: it lists the names of the types in an oidvector.
func vectorTypes(w *pgCatalog, a values) (value.Value, error) {
	list := strings.Fields(a[0].Text())
	for i, number := range list {
		list[i] = w.formatType(parseOID(number), -1)
	}
	return value.NewText(strings.Join(list, ", ")), nil
}

// walPosition matches a pg_lsn: its upper and lower 32 bits.
var walPosition = regexp.MustCompile(`^([[:xdigit:]]{1,8})/([[:xdigit:]]{1,8})$`)

// parseWALPosition returns the number of a pg_lsn.
func parseWALPosition(text string) (*big.Int, error) {
	m := walPosition.FindStringSubmatch(text)
	if m == nil {
		return nil, sqlstate.New(sqlstate.InvalidText, "invalid input syntax for type pg_lsn: %q", text)
	}
	n, _ := new(big.Int).SetString(m[1]+strings.Repeat("0", 8-len(m[2]))+m[2], 16) // the pattern has checked the digits
	return n, nil
}

// WALDistance is the function that subtracts two values of type pg_lsn.
const WALDistance = "pg_wal_lsn_diff"

// walDistance implements pg_lsn - pg_lsn: the number of bytes between two positions.
func walDistance(_ *pgCatalog, a values) (value.Value, error) {
	to, err := parseWALPosition(a[0].Text())
	if err != nil {
		return value.Value{}, err
	}
	from, err := parseWALPosition(a[1].Text())
	if err != nil {
		return value.Value{}, err
	}
	return value.Parse(to.Sub(to, from).String(), value.Type{Kind: value.Numeric})
}

// encodingNumber implements pg_char_to_encoding. All encodings but UTF8 are unknown, which is -1.
func encodingNumber(_ *pgCatalog, a values) (value.Value, error) {
	if name := strings.ToLower(strings.ReplaceAll(a[0].Text(), "-", "")); name == "utf8" || name == "unicode" {
		return value.NewInt(value.Int4, utf8), nil
	}
	return value.NewInt(value.Int4, -1), nil
}
