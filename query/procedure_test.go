package query_test

import "testing"

// Variables are found by name, so a second declaration of a name is refused. The variable of a loop may hide another one.
func TestShadowedVariablesAreRefused(t *testing.T) {
	refused := []string{"!0A000"}
	play(t, boot(t, 1, 1).engines[0].Session(), []step{
		{"do $$ declare x int := 1;\nbegin\ndeclare x int; begin x := 2; end; end $$", refused},
		{"do $$ begin\ndeclare x int; begin x := 1; end;\ndeclare x text; begin x := 'a'; end; end $$", refused},
		{"do $$ declare r record;\nbegin\ndeclare r record; begin select 1 as a into r; end; end $$", refused},
		{"do $$ declare i int := 7;\nbegin\nfor i in 1..2 loop if i > 2 then raise 'outer'; end if; end loop;\nif i <> 7 then raise 'inner'; end if; end $$", nil},
	})
}

// All roles may call all functions, so a REVOKE that would forbid one must not succeed.
func TestRevokeOfAllFunctionsIsRefused(t *testing.T) {
	play(t, boot(t, 1, 1).engines[0].Session(), []step{
		{"create schema empty", nil},
		{"create function f() returns int language sql as 'select 1'", nil},
		{"grant execute on all functions in schema public to public", nil},
		{"revoke execute on all functions in schema empty from public", nil},
		{"revoke execute on all functions in schema public from public", []string{"!0A000"}},
	})
}
