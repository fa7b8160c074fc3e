// Package store has files for several systems and processors, as a storage engine has.
package store
