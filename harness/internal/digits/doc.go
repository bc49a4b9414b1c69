// Package digits formats numbers for people. Unlike the verb %g, it writes 1230 and not 1.23e+03.
package digits
