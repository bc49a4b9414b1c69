// Command generate writes zones.zip from a compiled release of the IANA time zone database:
//
//	go run ./query/internal/types/timezone/generate ZONEINFO query/internal/types/timezone/zones.zip
//
// ZONEINFO is a directory of TZif files with their source tzdata.zi, such as /usr/share/zoneinfo of Debian's package
// tzdata, or what IANA's Makefile installs with PACKRATDATA=backzone PACKRATLIST=zone.tab. The same directory and
// version of Go give the same bytes.
package main
