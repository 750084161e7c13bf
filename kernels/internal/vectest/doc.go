// Package vectest has the helpers that the tests of the fast paths share.
package vectest
