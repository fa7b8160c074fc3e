//go:build arm64 && !purego

// Package sum has assembler, and a portable version.
package sum

// Of adds.
func Of(a, b int) int
