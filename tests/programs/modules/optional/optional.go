// Package optional also works without its file for cgo.
package optional

// Name needs no C.
const Name = "pure"
