// Package timezone converts times between UTC and the time zones of the IANA database.
//
// The zones are part of the program, so that all nodes of a release have the same rules, whatever their systems have
// installed. zones.zip has a release of the IANA Time Zone Database, which its contributors have put in the public
// domain; the command in ./generate writes it. abbreviations.txt has the offsets that
// PostgreSQL gives to abbreviations such as EST, in seconds east of Greenwich. One whose offset has changed has the name of its
// place, or the Unix time and the new offset of each change.
package timezone
