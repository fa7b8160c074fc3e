// Short ways for lists of plain structs, and for an int in an interface. They write and read the same bytes as Go's own code.
// An overlay adds this file to Go's package encoding/gob.

package gob

import (
	"bytes"
	"math/bits"
	"reflect"
	"unsafe"
)

// raftboxInt begins an int in an interface: its name, and the number of its type. The length of the value follows.
const raftboxInt = "\x03int\x04"

var raftboxAny = reflect.TypeFor[any]()

type raftboxField struct {
	kind   reflect.Kind
	offset uintptr
}

// raftboxPlain is a slice of structs that have only exported ints, bools and empty interfaces. Without fields it is another value.
type raftboxPlain struct {
	fields []raftboxField
	first  unsafe.Pointer
	size   uintptr
}

var raftboxLayouts raftboxMap

func raftboxPlainOf(list reflect.Value) raftboxPlain {
	if list.Kind() != reflect.Slice || list.Type().Elem().Kind() != reflect.Struct {
		return raftboxPlain{}
	}
	t := list.Type().Elem()
	fields, ok := raftboxLayouts.Load(t)
	if !ok {
		fields, _ = raftboxLayouts.LoadOrStore(t, raftboxLayout(t))
	}
	return raftboxPlain{fields.([]raftboxField), list.UnsafePointer(), t.Size()}
}

func raftboxLayout(t reflect.Type) (fields []raftboxField) {
	for place := 0; place < t.NumField() && t.NumField() < 0x80 && userType(t).externalEnc == 0; place++ {
		field := t.Field(place)
		kind := field.Type.Kind()
		isPlain := field.Type == raftboxAny || kind == reflect.Int || kind == reflect.Int64 || kind == reflect.Bool
		if !isPlain || !field.IsExported() || userType(field.Type).externalEnc != 0 {
			return nil
		}
		fields = append(fields, raftboxField{kind, field.Offset})
	}
	return fields
}

func raftboxAppendInt(data []byte, value int64) []byte {
	x := uint64(value<<1 ^ value>>63)
	if x < 0x80 {
		return append(data, byte(x))
	}
	count := (bits.Len64(x) + 7) / 8
	data = append(data, byte(-count))
	for ; count > 0; count-- {
		data = append(data, byte(x>>(8*count-8)))
	}
	return data
}

// encode writes an element, unless it needs Go's own code.
func (p *raftboxPlain) encode(b *encBuffer, index int) bool {
	data, last := b.data, -1
	for place, field := range p.fields {
		at := unsafe.Add(p.first, uintptr(index)*p.size+field.offset)
		switch {
		case field.kind == reflect.Bool && *(*bool)(at):
			data = append(data, byte(place-last), 1)
		case field.kind == reflect.Interface && *(*any)(at) != nil:
			value, ok := (*(*any)(at)).(int)
			if !ok {
				return false
			}
			data = append(data, byte(place-last), 3, 'i', 'n', 't', 4, 0, 0)
			start := len(data) - 1
			data = raftboxAppendInt(data, int64(value))
			data[start-1] = byte(len(data) - start)
		case field.kind != reflect.Bool && field.kind != reflect.Interface && *(*int64)(at) != 0:
			data = raftboxAppendInt(append(data, byte(place-last)), *(*int64)(at))
		default:
			continue
		}
		last = place
	}
	if p.fields != nil {
		b.data = append(data, 0)
	}
	return p.fields != nil
}

// raftboxDecodeInt reads an int into an empty interface, unless there is something else.
func raftboxDecodeInt(t reflect.Type, state *decoderState, value reflect.Value) bool {
	rest := state.b.Bytes()
	if t != raftboxAny || len(rest) < len(raftboxInt)+3 || !bytes.HasPrefix(rest, []byte(raftboxInt)) ||
		rest[len(raftboxInt)] >= 0x80 || rest[len(raftboxInt)+1] != 0 {
		return false
	}
	state.b.Drop(len(raftboxInt) + 2)
	value.Set(reflect.ValueOf(int(state.decodeInt())))
	return true
}
