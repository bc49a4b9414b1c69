// Package loadtext encodes the results of SQL loads as benchmark text, which benchstat and phantom check read.
//
// [Write] encodes a whole load. The comparison of servers and the SQL gate compose their files from its parts.
package loadtext
