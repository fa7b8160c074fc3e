// Lets several mappings of about 2 GiB share their addresses. An overlay adds this file to Go's package syscall.
//
// Engines such as badger map that much for each store, and use the first few pages. Two of these wide mappings do not fit into 4 GiB.
// So they all lie in one window, each in a slot that begins a little after the last. A single mapping is complete. Once there is a
// second, they overlap: each has memory only for its first bytes, its room.
//
//	slot 0  [room]......................................]
//	slot 1          [room]......................................]
//	slot 2                  [room]......................................]
//
// The rest of the window stays zero, as the rest of a new file is. The host ends the program if either is no longer true.
// It cannot see an access that skips the gap after its own room, and lands in the room of another slot. A log grows through that gap first.

//go:build wasip1

package syscall

// raftboxOverlapMapping tells the host the whole length of the mapping at an address, which has memory only for its room.
//
//go:wasmimport raftbox overlap_mapping
func raftboxOverlapMapping(address, length uint32) Errno

const (
	// A wide mapping has more than 1.75 GiB, and at most 2 GiB.
	raftboxWideMin = 7 << 28
	raftboxWideMax = 2 << 30

	// With these numbers, no offset that is a power of two leads from one slot into the room of another.
	raftboxSlotRoom   = 32 << 20
	raftboxSlotStride = 72 << 20

	raftboxSlotCount  = 7
	raftboxWindowSize = raftboxWideMax + (raftboxSlotCount-1)*raftboxSlotStride
)

var raftboxWindow struct {
	// start is 0 if there is no window.
	start uintptr
	// sizes has the size of the mapping in each slot, or 0.
	sizes    [raftboxSlotCount]uintptr
	overlaps bool
}

func raftboxIsInWindow(address uintptr) bool {
	return raftboxWindow.start != 0 && address-raftboxWindow.start < raftboxWindowSize
}

func raftboxIsWindowEmpty() bool {
	return raftboxWindow.sizes == [raftboxSlotCount]uintptr{}
}

// raftboxReleaseWindow makes an empty window available to other mappings.
func raftboxReleaseWindow() {
	if raftboxWindow.start != 0 && raftboxIsWindowEmpty() {
		raftboxGive(raftboxRange{raftboxWindow.start, raftboxWindow.start + raftboxWindowSize})
		raftboxWindow.start = 0
	}
}

func raftboxSlotStart(slot int) uintptr {
	return raftboxWindow.start + uintptr(slot)*raftboxSlotStride
}

// raftboxSlotOf returns the slot that a call on a part of the window means. The start or the end of its mapping identifies it best.
func raftboxSlotOf(address, size uintptr) int {
	if !raftboxWindow.overlaps {
		return 0
	}
	for slot, mapped := range raftboxWindow.sizes {
		if start := raftboxSlotStart(slot); mapped != 0 && (address == start || address+size == start+mapped) {
			return slot
		}
	}
	return min(int((address-raftboxWindow.start)/raftboxSlotStride), raftboxSlotCount-1)
}

// raftboxOwnedSize returns how many bytes at the start of a part of the window are the memory of its mapping.
func raftboxOwnedSize(address, size uintptr) uintptr {
	slot := raftboxSlotOf(address, size)
	owned := raftboxWindow.sizes[slot]
	if raftboxWindow.overlaps {
		owned = min(owned, raftboxSlotRoom)
	}
	return max(address, min(address+size, raftboxSlotStart(slot)+owned)) - address
}

// raftboxMapWide creates a shared mapping of a file in a free slot.
func raftboxMapWide(fd int32, size uintptr, offset uint64, writes bool) (int, error) {
	window := &raftboxWindow
	if window.start == 0 {
		if window.start = raftboxTake(raftboxWindowSize); window.start == 0 {
			return 0, ENOMEM
		}
	}

	slot := 0
	for slot < raftboxSlotCount && window.sizes[slot] != 0 {
		slot++
	}
	if slot == raftboxSlotCount {
		raftboxLacksAddresses()
		return 0, ENOMEM
	}

	if raftboxIsWindowEmpty() {
		window.overlaps = false
	} else if !window.overlaps {
		if errno := raftboxCutFirstSlot(); errno != 0 {
			return 0, errno
		}
	}

	address := raftboxSlotStart(slot)
	owned := size
	if window.overlaps {
		owned = raftboxSlotRoom
	}
	if errno := raftboxMap(fd, uint32(address), uint32(owned), uint64(owned), offset, writes, true); errno != 0 {
		return 0, errno
	}
	window.sizes[slot] = size
	if owned < size {
		return int(address), errnoErr(raftboxOverlapMapping(uint32(address), uint32(size)))
	}
	return int(address), nil
}

// raftboxCutFirstSlot leaves only its room to the mapping that has had the window for itself.
func raftboxCutFirstSlot() Errno {
	start := raftboxWindow.start
	size := raftboxWindow.sizes[0]
	if size > raftboxSlotRoom {
		if errno := raftboxUnmap(uint32(start+raftboxSlotRoom), uint32(size-raftboxSlotRoom)); errno != 0 {
			return errno
		}
	}
	raftboxWindow.overlaps = true
	return raftboxOverlapMapping(uint32(start), uint32(size))
}

// raftboxUnmapWide is munmap for a part of the window. A slot is free again once its mapping has shrunk to nothing from its end.
func raftboxUnmapWide(address, size uintptr) Errno {
	slot := raftboxSlotOf(address, size)
	if errno := raftboxUnmap(uint32(address), uint32(raftboxOwnedSize(address, size))); errno != 0 {
		return errno
	}

	start := raftboxSlotStart(slot)
	mapped := &raftboxWindow.sizes[slot]
	if address+size < start+*mapped {
		return 0
	}
	*mapped = min(*mapped, address-start)
	if *mapped == 0 || !raftboxWindow.overlaps {
		return 0
	}
	return raftboxOverlapMapping(uint32(start), uint32(*mapped))
}

// raftboxLeaveWindow moves a mapping to memory of its own, so that its slot is free.
func raftboxLeaveWindow(address, size, newSize uintptr) (int, error) {
	newAddress := raftboxTake(newSize)
	if newAddress == 0 {
		return 0, ENOMEM
	}
	moved := min(raftboxOwnedSize(address, size), newSize)
	if errno := raftboxMove(uint32(address), uint32(moved), uint32(newAddress), uint32(newSize)); errno != 0 {
		return 0, errno
	}
	return int(newAddress), errnoErr(raftboxUnmapWide(address, size))
}
