//go:build go1.21

// Writes the records of the watcher for the host. host/course/src/record.rs reads them, and knows what their fields mean.
// An overlay adds this file to the package labrpc.

package labrpc

import (
	"encoding/binary"
	"reflect"
	"runtime"
	"strconv"
	"unsafe"
)

// The kinds of records.
const (
	raftboxShapeRecord = iota
	raftboxPlaceRecord
	raftboxConnectRecord
	raftboxEnableRecord
	raftboxDeleteRecord
	raftboxCleanupRecord
	raftboxMakeRecord
	raftboxAliveRecord
	raftboxKillRecord
	raftboxStartRecord
	raftboxCallRecord
	raftboxReturnRecord
	raftboxHandleRecord
	raftboxReplyRecord
	raftboxSendRecord
	raftboxApplyRecord
	raftboxSharedRecord
	raftboxStrayRecord
	raftboxMadeRecord
	raftboxSnapshotRecord
	raftboxRefusalRecord
	raftboxStuckRecord
	raftboxClerkCallRecord
	raftboxClerkReturnRecord
	raftboxServeRecord
)

// raftboxDepth limits the nesting of structs.
const raftboxDepth = 4

// raftboxWatch passes a record and the saved state of its server. It returns whether that server is alive.
//
//go:wasmimport raftbox watch
//go:noescape
func raftboxWatch(record *byte, size uint32, saved *byte, savedSize uint32) bool

type raftboxRecord []byte

func raftboxNew(kind int64, numbers ...int64) raftboxRecord {
	return make(raftboxRecord, 0, 192).number(kind).number(numbers...)
}

func (r raftboxRecord) number(numbers ...int64) raftboxRecord {
	for _, number := range numbers {
		r = binary.LittleEndian.AppendUint64(r, uint64(number))
	}
	return r
}

func (r raftboxRecord) text(text string) raftboxRecord {
	return append(r.number(int64(len(text))), text...)
}

func (r raftboxRecord) send(saved []byte) bool {
	return raftboxWatch(&r[0], uint32(len(r)), unsafe.SliceData(saved), uint32(len(saved)))
}

func raftboxFlag(flag bool) int64 {
	if flag {
		return 1
	}
	return 0
}

// raftboxField is an exported field of a message, or of a struct inside it. A list of structs has their fields.
type raftboxField struct {
	path     []int
	isList   bool
	elements []raftboxField
}

type raftboxShape struct {
	of     reflect.Type
	fields []raftboxField
}

var (
	raftboxShapes []raftboxShape
	raftboxPlaces []uintptr
)

func raftboxBare(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

// raftboxFields lists the fields of a type, and describes each as a word: a letter for its kind, and its name. Brackets surround the
// elements of a list.
func raftboxFields(t reflect.Type, path []int, prefix string, depth int) (fields []raftboxField, words string) {
	for place := 0; t.Kind() == reflect.Struct && depth < raftboxDepth && place < t.NumField(); place++ {
		field := t.Field(place)
		own, kind, letter := raftboxField{path: append(path[:len(path):len(path)], place)}, raftboxBare(field.Type), "?"
		switch {
		case !field.IsExported():
			continue
		case kind.Kind() == reflect.Struct:
			inner, more := raftboxFields(kind, own.path, prefix+field.Name+".", depth+1)
			fields, words = append(fields, inner...), words+more
			continue
		case kind.Kind() == reflect.Slice && raftboxBare(kind.Elem()).Kind() == reflect.Struct && depth < raftboxDepth-1:
			var more string
			own.isList = true
			own.elements, more = raftboxFields(raftboxBare(kind.Elem()), nil, "", raftboxDepth-1)
			fields, words = append(fields, own), words+"["+prefix+field.Name+" "+more+"] "
			continue
		case kind.Kind() == reflect.Bool:
			letter = "b"
		case kind.Kind() >= reflect.Int && kind.Kind() <= reflect.Uint64:
			letter = "i"
		case kind.Kind() == reflect.String:
			letter = "s"
		case kind.Kind() == reflect.Interface:
			letter = "a"
		case kind.Kind() == reflect.Slice && kind.Elem().Kind() == reflect.Uint8:
			letter = "y"
		}
		fields, words = append(fields, own), words+letter+prefix+field.Name+" "
	}
	return fields, words
}

// message adds the number of a type and the values of its fields. The host gets the type first, if it is new.
func (r raftboxRecord) message(v reflect.Value) raftboxRecord {
	if !v.IsValid() {
		v = reflect.ValueOf(0)
	}
	number, t := 0, raftboxBare(v.Type())
	for number < len(raftboxShapes) && raftboxShapes[number].of != t {
		number++
	}
	if number == len(raftboxShapes) {
		fields, words := raftboxFields(t, nil, "", 0)
		raftboxShapes = append(raftboxShapes, raftboxShape{t, fields})
		raftboxNew(raftboxShapeRecord, int64(number)).text(t.Name()).text(words).send(nil)
	}
	return r.number(int64(number)).values(v, raftboxShapes[number].fields)
}

func raftboxTarget(v reflect.Value) reflect.Value {
	for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	return v
}

func (r raftboxRecord) values(message reflect.Value, fields []raftboxField) raftboxRecord {
	for _, field := range fields {
		v := raftboxTarget(message)
		for _, place := range field.path {
			if v.IsValid() {
				v = raftboxTarget(v.Field(place))
			}
		}
		if !field.isList || !v.IsValid() {
			r = r.number(raftboxValue(v, 0))
			continue
		}
		r = r.number(int64(v.Len()))
		for place := 0; place < v.Len(); place++ {
			r = r.values(v.Index(place), field.elements)
		}
	}
	return r
}

// raftboxValue returns a number, or a hash that gob does not change. Values that gob leaves out are 0.
func raftboxValue(v reflect.Value, depth int) (sum int64) {
	const prime = 0x100000001b3
	switch v = raftboxTarget(v); {
	case !v.IsValid() || depth > raftboxDepth:
	case v.CanInt():
		return v.Int()
	case v.CanUint():
		return int64(v.Uint())
	case v.Kind() == reflect.Bool:
		return raftboxFlag(v.Bool())
	case v.Kind() == reflect.String:
		for _, letter := range []byte(v.String()) {
			sum = (sum ^ int64(letter)) * prime
		}
	case v.Kind() == reflect.Slice || v.Kind() == reflect.Map:
		return int64(v.Len())
	case v.Kind() == reflect.Struct:
		for place := 0; place < v.NumField(); place++ {
			if field := v.Field(place); field.CanInterface() {
				sum = (sum ^ raftboxValue(field, depth+1)) * prime
			}
		}
	}
	return sum
}

// raftboxText returns the name of an end or a server, or the label of a command.
func raftboxText(v reflect.Value) string {
	switch v = raftboxTarget(v); {
	case !v.IsValid():
		return ""
	case v.CanInt():
		return strconv.FormatInt(v.Int(), 10)
	case v.Kind() == reflect.String:
		return v.String()
	default:
		return v.Type().Name() + strconv.FormatUint(uint64(raftboxValue(v, 0)), 36)
	}
}

// raftboxPlace returns the number of a return address. The host gets its function and its line first, if it is new.
func raftboxPlace(site uintptr) int64 {
	for _, known := range raftboxPlaces {
		if known == site {
			return int64(site)
		}
	}
	raftboxPlaces = append(raftboxPlaces, site)
	frame, _ := runtime.CallersFrames([]uintptr{site}).Next()
	raftboxNew(raftboxPlaceRecord, int64(site), int64(frame.Line)).text(frame.Function).text(frame.File).send(nil)
	return int64(site)
}
