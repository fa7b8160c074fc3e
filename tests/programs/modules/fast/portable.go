//go:build purego

package fast

// Of adds.
func Of(a, b int) int { return a + b }
