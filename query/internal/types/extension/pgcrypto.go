package extension

var cryptoMembers = []Member{
	{Signature: "digest(text, text) bytea", SQL: "digest($1, $2)"},
	{Signature: "digest(bytea, text) bytea", SQL: "digest($1, $2)"},
	{Signature: "hmac(text, text, text) bytea", SQL: "hmac($1, $2, $3)"},
	{Signature: "hmac(bytea, bytea, text) bytea", SQL: "hmac($1, $2, $3)"},
	{Signature: "crypt(text, text) text", SQL: "crypt($1, $2)"},
	{Signature: "gen_salt(text) text", Volatility: "volatile", SQL: "gen_salt($1)"},
	{Signature: "gen_salt(text, int4) text", Volatility: "volatile", SQL: "gen_salt($1, $2)"},
	{Signature: "gen_random_bytes(int4) bytea", Volatility: "volatile", SQL: "gen_random_bytes($1)"},
	{Signature: "gen_random_uuid() uuid", Volatility: "volatile", Nulls: true, SQL: "gen_random_uuid()"},
}
