//go:build go1.21

// Reports the calls of the clerks of a key/value service. An overlay adds this file to the package labrpc.

package labrpc

import (
	"reflect"
	"runtime"
	"strconv"
)

// fields adds the name and the value of each exported number, text and flag of a struct, and of the structs inside it.
func (r raftboxRecord) fields(v reflect.Value, depth int) raftboxRecord {
	v = raftboxTarget(v)
	for place := 0; v.Kind() == reflect.Struct && depth < raftboxDepth && place < v.NumField(); place++ {
		name, field := v.Type().Field(place).Name, raftboxTarget(v.Field(place))
		switch {
		case !v.Type().Field(place).IsExported() || !field.IsValid():
		case field.Kind() == reflect.Struct:
			r = r.fields(field, depth+1)
		case field.Kind() == reflect.Bool:
			r = r.text(name).text(strconv.FormatBool(field.Bool()))
		case field.CanUint():
			r = r.text(name).text(strconv.FormatUint(field.Uint(), 10))
		case field.CanInt() || field.Kind() == reflect.String:
			r = r.text(name).text(raftboxText(field))
		}
	}
	return r
}

// raftboxHasKey returns whether a request is about a key.
func raftboxHasKey(args reflect.Value) bool {
	args = raftboxTarget(args)
	for place := 0; args.Kind() == reflect.Struct && place < args.NumField(); place++ {
		if args.Type().Field(place).Name == "Key" {
			return true
		}
	}
	return false
}

// raftboxClerkCall runs at the start of a call that no Raft makes, and its result at the end.
func raftboxClerkCall(end *ClientEnd, number int64, method string, args, reply any) func(*bool) {
	hasKey := false
	runtime.RaftboxUnseen(func() {
		if hasKey = raftboxHasKey(reflect.ValueOf(args)); hasKey {
			goroutine, _ := runtime.RaftboxGoroutine()
			r := raftboxNew(raftboxClerkCallRecord, number).text(raftboxName(end))
			r.number(int64(goroutine)).text(method).fields(reflect.ValueOf(args), 0).send(nil)
		}
	})
	return func(ok *bool) {
		if hasKey {
			runtime.RaftboxUnseen(func() {
				r := raftboxNew(raftboxClerkReturnRecord, number).text(raftboxName(end))
				r.number(raftboxFlag(*ok)).fields(reflect.ValueOf(reply), 0).send(nil)
			})
		}
	}
}

// raftboxServe reports the place of a service's handler.
func raftboxServe(handler, args reflect.Value) {
	runtime.RaftboxUnseen(func() {
		if raftboxHasKey(args) {
			raftboxNew(raftboxServeRecord, raftboxPlace(handler.Pointer()+1)).send(nil)
		}
	})
}
