// Package base has the plumbing and the statistics that all stages share.
//
//	cli          subcommands, flags, the console and exit statuses
//	program      how this program was invoked
//	benchmode    the names of the modes
//	bytesize     sizes such as 64MiB
//	textfmt      numbers, counts and shell words for people
//	textfile     decodes the text files of users
//	wholefile    replaces files as a whole
//	publish      what a file for others may take
//	unitname     what a unit measures
//	errorkinds   counts failures by kind
//	exposition   Prometheus's text format
//
//	statistics   centers, deviations and Student's distribution
//	mannwhitney  the U test
//	paired       comparison by interleaved pairs
//	drift        metrics that grow steadily
//
//	pace         starts operations on schedule
//	parallel     runs calls at the same time
//	machineload  what other programs take of the machine
//	disk         whether a directory is durable
//	localhttp    our HTTP servers
//	nodemetrics  reads a node's metrics and profiles
//	outbound     limits the connections of other programs
//
//	sqladdress   the addresses of SQL servers
//	sqllex       the lexemes of SQL
//	sqlmark      marks what a tool has made
//	sqlrows      runs occasional statements
package base
