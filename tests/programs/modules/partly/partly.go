// Package partly needs its file for cgo.
package partly

// Two needs C.
func Two() int { return 2 * One() }
