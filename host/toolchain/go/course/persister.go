//go:build go1.21

// Copies a lab's persister at a crash. An overlay adds this file to the package labrpc.

package labrpc

import (
	"reflect"
	"runtime"
	"unsafe"
)

// raftboxCopyPersister returns a persister with the same data in all its fields, and with free locks.
//
// The lab's own Copy takes a lock, so another goroutine could save more before the crash is reported.
func raftboxCopyPersister(persister reflect.Value) reflect.Value {
	copied := reflect.New(persister.Type()).Elem()
	runtime.RaftboxUnseen(func() { raftboxCopy(copied, persister, map[unsafe.Pointer]reflect.Value{}) })
	return copied
}

// raftboxCopy gives a zero value the data of another one, and shares no memory with it. Each pointer has one copy in copies.
func raftboxCopy(to, from reflect.Value, copies map[unsafe.Pointer]reflect.Value) {
	copyOf := func(value reflect.Value) reflect.Value {
		original, copied := reflect.New(value.Type()).Elem(), reflect.New(value.Type()).Elem()
		original.Set(value)
		raftboxCopy(copied, original, copies)
		return copied
	}

	switch kind := from.Kind(); {
	case from.IsZero() || from.Type().PkgPath() == "sync" && from.Type().Name() != "Map":
	case kind == reflect.Struct:
		for place := 0; place < from.NumField(); place++ {
			raftboxCopy(raftboxExported(to.Field(place)), raftboxExported(from.Field(place)), copies)
		}
	case kind == reflect.Pointer:
		if _, isKnown := copies[from.UnsafePointer()]; !isKnown {
			copies[from.UnsafePointer()] = reflect.New(from.Type().Elem())
			raftboxCopy(copies[from.UnsafePointer()].Elem(), from.Elem(), copies)
		}
		to.Set(copies[from.UnsafePointer()])
	case kind == reflect.Slice && from.Type().Elem().Kind() == reflect.Uint8:
		to.SetBytes(append([]byte{}, from.Bytes()...))
	case kind == reflect.Slice || kind == reflect.Array:
		if kind == reflect.Slice {
			to.Set(reflect.MakeSlice(from.Type(), from.Len(), from.Len()))
		}
		for place := 0; place < from.Len(); place++ {
			raftboxCopy(to.Index(place), from.Index(place), copies)
		}
	case kind == reflect.Map:
		to.Set(reflect.MakeMap(from.Type()))
		for entries := from.MapRange(); entries.Next(); {
			to.SetMapIndex(entries.Key(), copyOf(entries.Value()))
		}
	case kind == reflect.Interface:
		to.Set(copyOf(from.Elem()))
	default:
		to.Set(from)
	}
}

// raftboxExported returns a field that reflection may read and set, also if its name is private.
func raftboxExported(field reflect.Value) reflect.Value {
	return reflect.NewAt(field.Type(), unsafe.Pointer(field.UnsafeAddr())).Elem()
}
