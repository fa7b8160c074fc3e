// The system calls on memory. An overlay adds this file to Go's package syscall. It chooses the addresses, and the host keeps mapped
// files and their memory equal.

//go:build wasip1

package syscall

import "unsafe"

// raftboxMap shows a file in memory. Only room bytes of the mapping exist.
//
//go:wasmimport raftbox map
func raftboxMap(fd int32, address, room uint32, length, offset uint64, writes, isShared bool) Errno

// raftboxUnmap ends the mappings in a part of the memory, and fills it with zeros.
//
//go:wasmimport raftbox unmap
func raftboxUnmap(address, length uint32) Errno

// raftboxMove gives a mapping a new place and length. The old place is zero afterwards.
//
//go:wasmimport raftbox move_mapping
func raftboxMove(address, length, newAddress, newLength uint32) Errno

// raftboxAllow lets the program write to the mappings in a part of the memory.
//
//go:wasmimport raftbox allow_writes
func raftboxAllow(address, length uint32) Errno

// raftboxDrop returns a part of the memory to the state after its mapping.
//
//go:wasmimport raftbox drop_pages
func raftboxDrop(address, length uint32) Errno

// raftboxSyncMapped is RaftboxSync for the file that is mapped at an address.
//
//go:wasmimport raftbox sync_mapped
func raftboxSyncMapped(address, length uint32) int32

// raftboxLacksAddresses reports a mapping that fails only because addresses have 32 bits.
//
//go:wasmimport raftbox lacks_addresses
func raftboxLacksAddresses()

//go:linkname raftboxReserve runtime.raftboxReserve
func raftboxReserve(n uintptr) unsafe.Pointer

const (
	raftboxPage = 4096
	// raftboxMemory is the size of all memory. Some programs map more than that of a small file, and read only what the file has.
	// Such a mapping gets raftboxPart.
	raftboxMemory, raftboxPart = 4 << 30, 256 << 20
)

type raftboxRange struct{ start, end uintptr }

// raftboxFree has the unused memory outside the heap, in the order of its addresses. It is zero.
var raftboxFree []raftboxRange

// raftboxTake returns the address of unused memory, or 0.
func raftboxTake(length uintptr) uintptr {
	// Only a large mapping gets the memory of an empty window. Small ones would split it, and no second window fits.
	if length >= 1<<30 {
		raftboxReleaseWindow()
	}
	for place := range raftboxFree {
		if free := &raftboxFree[place]; free.end-free.start >= length {
			free.start += length
			return free.start - length
		}
	}
	const unit = 64 << 10
	size := (length + unit - 1) &^ (unit - 1)
	if size >= raftboxMemory {
		raftboxLacksAddresses()
		return 0
	}
	start := uintptr(raftboxReserve(size))
	if start != 0 {
		raftboxGive(raftboxRange{start + length, start + size})
	}
	return start
}

func raftboxGive(given raftboxRange) {
	var before, after []raftboxRange
	for _, free := range raftboxFree {
		switch {
		case free.start == free.end:
		case free.end < given.start:
			before = append(before, free)
		case free.start > given.end:
			after = append(after, free)
		default:
			given = raftboxRange{min(free.start, given.start), max(free.end, given.end)}
		}
	}
	raftboxFree = append(append(before, given), after...)
}

// raftboxSize returns the bytes that a mapping of some length takes.
func raftboxSize(length uintptr) uintptr {
	if length >= raftboxMemory {
		return raftboxPart
	}
	return (length + raftboxPage - 1) &^ (raftboxPage - 1)
}

// raftboxMapped has the results of Mmap. Go's own functions need a table that each program would have to create.
var raftboxMapped []raftboxRange

func Mmap(fd int, offset int64, length int, prot int, flags int) ([]byte, error) {
	address, err := mmap(0, uintptr(max(length, 0)), prot, flags, fd, offset)
	if err != nil {
		return nil, err
	}
	raftboxMapped = append(raftboxMapped, raftboxRange{address, address + uintptr(length)})
	return unsafe.Slice(raftboxAt[byte](address), length), nil
}

func Munmap(b []byte) error {
	address := uintptr(unsafe.Pointer(unsafe.SliceData(b)))
	for place, mapped := range raftboxMapped {
		if mapped == (raftboxRange{address, address + uintptr(len(b))}) {
			raftboxMapped = append(raftboxMapped[:place], raftboxMapped[place+1:]...)
			return munmap(address, uintptr(len(b)))
		}
	}
	return EINVAL
}

// raftboxIsUnmapped tells whether a part of some memory is unused.
func raftboxIsUnmapped(address, size uintptr) bool {
	for _, free := range raftboxFree {
		if max(free.start, address) < min(free.end, address+size) {
			return true
		}
	}
	return false
}

var mapper *mmapper

func raftboxMemoryCall(trap uintptr, a *raftboxArgs) (int, error) {
	address, size := a[0], raftboxSize(a[1])
	switch trap {
	case SYS_MLOCK, SYS_MUNLOCK, SYS_MLOCKALL, SYS_MUNLOCKALL:
		return 0, nil
	case SYS_MMAP, SYS_MUNMAP, SYS_MREMAP, SYS_MSYNC, SYS_MADVISE, SYS_MPROTECT:
		if address%raftboxPage != 0 || size == 0 && (trap == SYS_MMAP || trap == SYS_MUNMAP) {
			return 0, EINVAL
		}
	default:
		return 0, raftboxLacks
	}
	if trap != SYS_MMAP && trap != SYS_MREMAP && raftboxIsInWindow(address) {
		if trap == SYS_MUNMAP {
			return 0, errnoErr(raftboxUnmapWide(address, size))
		}
		size = raftboxOwnedSize(address, size)
	}
	switch {
	case trap == SYS_MMAP:
		return raftboxMmap(a, size)
	case trap == SYS_MREMAP && raftboxIsUnmapped(address, size):
		return 0, EFAULT
	case trap != SYS_MUNMAP && raftboxIsUnmapped(address, size):
		return 0, ENOMEM
	case trap == SYS_MREMAP:
		return raftboxMremap(address, size, a[2], a[3])
	case trap == SYS_MUNMAP:
		errno := raftboxUnmap(uint32(address), uint32(size))
		if errno == 0 {
			raftboxGive(raftboxRange{address, address + size})
		}
		return 0, errnoErr(errno)
	case trap == SYS_MSYNC && a[2]&MS_SYNC != 0 && a[2]&MS_ASYNC != 0:
		return 0, EINVAL
	case trap == SYS_MSYNC && a[2]&MS_SYNC != 0:
		return 0, raftboxSynced(raftboxSyncMapped(uint32(address), uint32(size)))
	case trap == SYS_MADVISE && a[2] == MADV_DONTNEED:
		return 0, errnoErr(raftboxDrop(uint32(address), uint32(size)))
	case trap == SYS_MPROTECT && a[2]&PROT_WRITE != 0:
		return 0, errnoErr(raftboxAllow(uint32(address), uint32(size)))
	}
	return 0, nil
}

func raftboxMmap(a *raftboxArgs, size uintptr) (int, error) {
	if limit := raftboxLimits[RLIMIT_AS]; limit != nil && uint64(a[1]) > limit.Cur {
		return 0, ENOMEM
	}
	address, length, writes, flags, offset := a[0], a[1], a[2]&PROT_WRITE != 0, a[3], a[5]
	if offset%raftboxPage != 0 || flags&(MAP_SHARED|MAP_PRIVATE) == 0 {
		return 0, EINVAL
	}
	if size < length && (writes || flags&MAP_ANON != 0) {
		raftboxLacksAddresses()
		return 0, ENOMEM
	}
	if flags&(MAP_SHARED|MAP_FIXED|MAP_ANON) == MAP_SHARED && size > raftboxWideMin && size <= raftboxWideMax {
		return raftboxMapWide(int32(a[4]), size, uint64(offset), writes)
	}
	if flags&MAP_FIXED != 0 && raftboxIsInWindow(address) && raftboxWindow.overlaps {
		raftboxLacksAddresses()
		return 0, ENOMEM
	}
	if flags&MAP_FIXED != 0 {
		if errno := raftboxUnmap(uint32(address), uint32(size)); errno != 0 {
			return 0, errno
		}
	} else if address = raftboxTake(size); address == 0 {
		return 0, ENOMEM
	}
	if flags&MAP_ANON != 0 {
		return int(address), nil
	}
	errno := raftboxMap(int32(a[4]), uint32(address), uint32(size), uint64(length), uint64(offset), writes, flags&MAP_SHARED != 0)
	if errno != 0 && flags&MAP_FIXED == 0 {
		raftboxGive(raftboxRange{address, address + size})
	}
	return int(address), errnoErr(errno)
}

func raftboxMremap(address, size, length, flags uintptr) (int, error) {
	const mayMove = 1
	newSize := raftboxSize(length)
	switch {
	case newSize == 0 || flags > 7 || flags > mayMove && flags&mayMove == 0:
		return 0, EINVAL
	case flags > mayMove:
		return 0, raftboxLacks
	case newSize == size:
		return int(address), nil
	case raftboxIsInWindow(address) && flags == mayMove && newSize >= length && (newSize <= raftboxSlotRoom || newSize > size):
		return raftboxLeaveWindow(address, size, newSize)
	case newSize < size:
		return int(address), munmap(address+newSize, size-newSize)
	case flags != mayMove || newSize < length:
		return 0, ENOMEM
	}
	newAddress := raftboxTake(newSize)
	if newAddress == 0 {
		return 0, ENOMEM
	}
	errno := raftboxMove(uint32(address), uint32(size), uint32(newAddress), uint32(newSize))
	raftboxGive(raftboxRange{address, address + size})
	return int(newAddress), errnoErr(errno)
}
