// Keeps the descriptions of types and their decoders. An overlay adds this file to Go's package encoding/gob. There is one thread.

package gob

import (
	"bytes"
	"maps"
	"reflect"
	"sync"
	"unsafe"
)

// raftboxTypesMax limits the memory for streams with ever new types.
const raftboxTypesMax = 1024

// raftboxTypes is shared by all decoders that have received the same descriptions in the same order.
type raftboxTypes struct {
	// id and description are those of the last type.
	id          typeId
	description []byte
	wireType    map[typeId]*wireType
	engines     []raftboxCompiled
	next        []*raftboxTypes
}

type raftboxCompiled struct {
	id     typeId
	ut     *userTypeInfo
	engine **decEngine
}

var (
	raftboxNoTypes    raftboxTypes
	raftboxTypesCount int
)

func (dec *Decoder) recvType(id typeId) {
	before, rest := dec.raftboxTypes, dec.buf.Bytes()
	if before == nil {
		dec.wasirecvType(id)
		return
	}
	for _, known := range before.next {
		if known.id == id && bytes.HasPrefix(rest, known.description) {
			dec.buf.Drop(len(known.description))
			dec.raftboxTypes, dec.wireType = known, known.wireType
			return
		}
	}
	dec.wireType = make(map[typeId]*wireType)
	maps.Copy(dec.wireType, before.wireType)
	dec.wasirecvType(id)
	dec.raftboxTypes = nil
	// A description without its final 0 could be the start of a longer one.
	used := rest[:max(len(rest)-dec.buf.Len(), 0)]
	if dec.err == nil && bytes.HasSuffix(used, []byte{0, 0}) && raftboxTypesCount < raftboxTypesMax {
		raftboxTypesCount++
		dec.raftboxTypes = &raftboxTypes{id: id, description: bytes.Clone(used), wireType: dec.wireType}
		before.next = append(before.next, dec.raftboxTypes)
	}
}

func (dec *Decoder) raftboxEngine(id typeId, ut *userTypeInfo) (**decEngine, error) {
	types := dec.raftboxTypes
	if types == nil {
		return dec.getDecEnginePtr(id, ut)
	}
	for _, known := range types.engines {
		if known.id == id && known.ut == ut {
			return known.engine, nil
		}
	}
	engine, err := dec.getDecEnginePtr(id, ut)
	if err == nil {
		types.engines = append(types.engines, raftboxCompiled{id, ut, engine})
	}
	return engine, err
}

func (enc *Encoder) raftboxDescribe(b *encBuffer, info *typeInfo) {
	if info.raftboxWire != nil {
		b.Write(info.raftboxWire)
		return
	}
	start := b.Len()
	enc.encode(b, reflect.ValueOf(info.wire), wireTypeUserInfo)
	if enc.err == nil {
		info.raftboxWire = bytes.Clone(b.Bytes()[start:])
	}
}

// raftboxMap is a map of types or names whose entries never change. It keeps recent ones where they are quick to find.
type raftboxMap struct {
	sync.Map
	recent [61]struct{ key, value any }
}

func (m *raftboxMap) Load(key any) (any, bool) {
	place := (*[2]uintptr)(unsafe.Pointer(&key))[1]
	if name, ok := key.(string); ok {
		place = uintptr(len(name))
	}
	recent := &m.recent[place%uintptr(len(m.recent))]
	if recent.key == key {
		return recent.value, true
	}
	value, ok := m.Map.Load(key)
	if ok {
		recent.key, recent.value = key, value
	}
	return value, ok
}
