//go:build amd64 || arm64

package store

const bits = 64
