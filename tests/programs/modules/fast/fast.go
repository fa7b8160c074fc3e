//go:build !purego

// Package fast has assembler, and a portable version only behind a tag.
package fast

// Of adds.
func Of(a, b int) int
