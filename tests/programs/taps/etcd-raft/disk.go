package main

import (
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"log"
	"os"
	"syscall"
	"unsafe"
)

// Without one of these switches, the server calls fsync.
var (
	useSyncAll    = newSwitch("sync-all")        // The server calls sync(2).
	useMsync      = newSwitch("msync")           // The server writes to a mapping, and calls msync with MS_SYNC.
	bugAsyncMsync = newSwitch("bug-async-msync") // The same with MS_ASYNC, which does not wait for the disk.
)

const (
	slotSize = 32 << 10
	// A header has a checksum of the remaining bytes, a version, and the size of the JSON text.
	headerSize = 12
)

// stateFile stores one value. It writes to two slots in turn, so a torn write leaves the previous value intact.
type stateFile struct {
	file    *os.File
	mapping []byte
	version uint32
}

// openStateFile reads the newest intact value, and reports whether there was one.
func openStateFile(name string, value any) (*stateFile, bool) {
	file, err := os.OpenFile("/tmp/"+name, os.O_RDWR|os.O_CREATE, 0o600)
	check(err)
	check(file.Truncate(2 * slotSize))
	check(file.Sync())
	folder, err := os.Open("/tmp")
	check(err)
	defer folder.Close()
	check(folder.Sync())

	f := &stateFile{file: file}
	if *useMsync || *bugAsyncMsync {
		const protection = syscall.PROT_READ | syscall.PROT_WRITE
		f.mapping, err = syscall.Mmap(int(file.Fd()), 0, 2*slotSize, protection, syscall.MAP_SHARED)
		check(err)
	}
	return f, f.load(value)
}

func (f *stateFile) load(value any) bool {
	var newest []byte
	for _, offset := range []int64{0, slotSize} {
		slot := make([]byte, slotSize)
		_, err := f.file.ReadAt(slot, offset)
		check(err)
		checksum := binary.BigEndian.Uint32(slot)
		version := binary.BigEndian.Uint32(slot[4:])
		end := headerSize + int(binary.BigEndian.Uint32(slot[8:]))
		if version > f.version && end <= slotSize && crc32.ChecksumIEEE(slot[4:end]) == checksum {
			f.version = version
			newest = slot[headerSize:end]
		}
	}
	if newest == nil {
		return false
	}
	check(json.Unmarshal(newest, value))
	return true
}

func (f *stateFile) save(value any) {
	text, err := json.Marshal(value)
	check(err)
	if headerSize+len(text) > slotSize {
		log.Fatal("the state does not fit in a slot")
	}

	f.version++
	slot := append(make([]byte, headerSize), text...)
	binary.BigEndian.PutUint32(slot[4:], f.version)
	binary.BigEndian.PutUint32(slot[8:], uint32(len(text)))
	binary.BigEndian.PutUint32(slot, crc32.ChecksumIEEE(slot[4:]))

	offset := int64(f.version%2) * slotSize
	if f.mapping != nil {
		copy(f.mapping[offset:], slot)
	} else {
		_, err := f.file.WriteAt(slot, offset)
		check(err)
	}
	f.sync()
}

func (f *stateFile) sync() {
	switch {
	case *useSyncAll:
		syscall.Sync()
	case *useMsync:
		f.msync(syscall.MS_SYNC)
	case *bugAsyncMsync:
		f.msync(syscall.MS_ASYNC)
	default:
		check(f.file.Sync())
	}
}

func (f *stateFile) msync(flags uintptr) {
	_, _, errno := syscall.Syscall(syscall.SYS_MSYNC, uintptr(unsafe.Pointer(&f.mapping[0])), 2*slotSize, flags)
	if errno != 0 {
		log.Fatal(errno)
	}
}
