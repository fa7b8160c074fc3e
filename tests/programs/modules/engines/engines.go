// Package engines imports native code, unless a tag leaves it out.
package engines
