//! Tests of the simulated disk as a whole.
//!
//! `sync` and `sync_file` start a sync, and `synced(number, ok)` ends it. `recover` is a crash and the next boot. Its
//! argument lists the sectors of unsynced writes that survive, so `recover(&[])` loses all of them.
//!
//! Files have numbers, and `write` takes the file, the offset and the bytes. The syncs of a boot are numbered from 0.
//! The argument of `sync` is not that number but an arbitrary *ticket*, which `synced` returns. A `Survivor` names an
//! unsynced operation by its position, from 0, and a range of its sectors of 512 bytes.

use super::*;
use raftbox_event::{NAMES_FILE, Survivor};

#[test]
fn a_write_whose_sync_failed_is_saved_with_the_next_write_to_its_page() {
    let mut disk = Disk::default();
    // A page has 4096 bytes, so `ab` is on the first page and `cd` on the second. Only the second is written again.
    for (offset, bytes, ok) in [(4094, &b"abcd"[..], false), (4098, b"e", true)] {
        disk.write(1, offset, bytes);
        let sync = disk.sync_file(1);
        disk.synced(sync, ok);
    }
    assert_eq!(contents(&mut disk, 1)[4094..], *b"abcde");
    disk.recover(&[]);
    assert_eq!(contents(&mut disk, 1)[4094..], *b"\0\0cde");
}

#[test]
fn a_retried_write_is_saved_by_the_next_sync_and_not_before() {
    for (retries, syncs, kept) in [(true, true, &b"abcd"[..]), (true, false, b""), (false, true, b"")] {
        let mut disk = Disk::default();
        disk.write(1, 0, b"abcd");
        let failed = disk.sync_file(1);
        disk.synced(failed, false);
        if retries {
            disk.retry_failed_writes(|_, _| true);
        }
        let fails_again = disk.sync_file(1);
        disk.synced(fails_again, false);
        let sync = disk.sync_file(if syncs { 1 } else { 2 });
        disk.synced(sync, true);
        disk.recover(&[]);
        assert_eq!(contents(&mut disk, 1), kept);
    }
}

#[test]
fn removed_files_need_no_memory() {
    let mut disk = Disk::default();
    disk.write(1, 0, b"kept");
    for file in 2..100 {
        disk.write(file, 0, &[7; 10_000]);
        if file % 2 == 0 {
            let sync = disk.sync_file(file);
            disk.synced(sync, true);
        }
        disk.drop_unsynced(file);
        disk.free(|other| other == file);
        assert!(disk.size() < 100, "{} bytes after file {file}", disk.size());
    }
    disk.recover(&[0, 1].map(|operation| Survivor { operation, sector: 0, count: 20 }));
    assert_eq!((contents(&mut disk, 1), contents(&mut disk, 3)), (b"kept".to_vec(), Vec::new()));
}

#[test]
fn old_versions_of_overwritten_bytes_are_freed_unless_a_sync_needs_them() {
    const MIB: usize = 1 << 20;
    // With `kept_bytes` set, `drop_overwritten` may free old versions.
    let mut disk = Disk { kept_bytes: Some(0), ..Disk::default() };
    disk.write(1, 0, &vec![200; MIB]);
    let sync = disk.sync_file(1);
    disk.write(1, MIB as u64 - 1, &[201; 2]);
    disk.write(2, 0, &[202]);
    for version in 0..100 {
        disk.write(1, 0, &vec![version; MIB]);
        disk.truncate(3, 0);
        disk.write(3, MIB as u64 * u64::from(version % 2), &vec![version; MIB / 2]);
        disk.drop_overwritten();
        assert!(disk.size() < 40 << 20, "{} bytes after version {version}", disk.size());
    }
    disk.synced(sync, true);

    // Returns three bytes after a crash that only one of the queued operations survives.
    let after_crash = |operation| {
        let mut disk = disk.clone();
        disk.recover(&[Survivor { operation, sector: 0, count: 4096 }]);
        [(1, 0), (1, MIB as u64), (2, 0)].map(|(file, offset)| {
            let mut byte = [0];
            disk.read(file, offset, &mut byte);
            byte[0]
        })
    };
    // Operations 0 and 1 are the two small writes. After them, each version has three operations.
    assert_eq!(after_crash(0), [200, 201, 0], "a write that is partly overwritten stays");
    assert_eq!(after_crash(1), [200, 0, 202], "a write to another file stays");
    assert_eq!(after_crash(2), [200, 0, 0], "version 0 is freed");
    assert_eq!(after_crash(2 + 3 * 98), [98, 0, 0], "a recent version stays");
}

#[test]
fn an_old_unsynced_write_keeps_no_later_synced_ones_in_memory() {
    let mut disk = Disk { kept_bytes: Some(0), ..Disk::default() };
    disk.write(1, 0, b"unsynced");
    for _ in 0..40 {
        disk.write(2, 0, &vec![7; 1 << 20]);
        disk.drop_overwritten();
        let sync = disk.sync_file(2);
        disk.synced(sync, true);
    }
    assert!(disk.size() < 20 << 20 && contents(&mut disk, 1) == b"unsynced", "{} bytes", disk.size());
}

fn contents(disk: &mut Disk, file: u32) -> Vec<u8> {
    let mut bytes = vec![0xee; 10_000];
    let read = disk.read(file, 0, &mut bytes);
    bytes.truncate(read as usize);
    assert_eq!(u64::from(read), disk.len(file));
    bytes
}

#[test]
fn a_disk_that_lies_keeps_nothing_until_it_is_honest_again() {
    let mut disk = Disk::default();
    disk.set_lies(true);
    disk.write(0, 0, b"lost");
    disk.sync(1);
    assert_eq!(disk.synced(0, true), Some(1));
    assert_eq!(contents(&mut disk, 0), b"lost");
    disk.recover(&[]);
    assert_eq!(contents(&mut disk, 0), b"");
    disk.write(0, 0, b"kept");
    disk.sync(2);
    disk.synced(0, true);
    disk.set_lies(false);
    disk.sync(3);
    assert_eq!(disk.synced(1, true), Some(3));
    disk.recover(&[]);
    assert_eq!(contents(&mut disk, 0), b"kept");
}

#[test]
fn rot_changes_only_durable_bytes_and_reads_see_it() {
    let mut disk = Disk::default();
    disk.write(0, 0, b"abc");
    // `rot` takes the file, the offset and the bits to flip. It returns whether that byte is durable.
    assert!(!disk.rot(0, 1, 1), "it is not durable yet");
    disk.sync(1);
    disk.synced(0, true);
    disk.write(0, 2, b"d");
    assert_eq!(contents(&mut disk, 0), b"abd");
    assert!(disk.rot(0, 1, 1) && !disk.rot(0, 3, 1) && !disk.rot(1, 0, 1));
    assert_eq!(contents(&mut disk, 0), b"acd");
    disk.wipe();
    assert_eq!(contents(&mut disk, 0), b"");
}

#[test]
fn a_copy_has_the_durable_data_and_replaces_the_whole_disk() {
    let mut disk = Disk::default();
    disk.write(0, 0, b"old");
    disk.sync(1);
    disk.synced(0, true);
    disk.write(0, 0, b"new");
    let copy = disk.copy();
    disk.write(1, 0, b"more");
    disk.sync(2);
    disk.synced(1, true);
    disk.replace(copy);
    assert_eq!((contents(&mut disk, 0), contents(&mut disk, 1)), (b"old".to_vec(), Vec::new()));
}

#[test]
fn a_node_reads_its_own_unsynced_writes_and_a_crash_loses_them() {
    let mut disk = Disk::default();
    disk.write(0, 0, b"durable");
    assert_eq!(disk.sync(70), 0);
    assert_eq!(disk.synced(0, true), Some(70));
    disk.write(0, 0, b"DOUBT");
    assert_eq!(contents(&mut disk, 0), b"DOUBTle");
    disk.recover(&[]);
    assert_eq!(contents(&mut disk, 0), b"durable");
}

#[test]
fn a_node_reads_its_own_writes_even_if_syncs_fail() {
    use raftbox_event::draw::{Concern, Draw};
    for seed in 0..200 {
        let mut disk = Disk::default();
        // The content that file 3 must have.
        let mut expected = Vec::new();
        let mut next_sync = 0;
        for n in 0..60 {
            let mut draw = Draw::new(seed, Concern::Tie, [n, 0, 0]);
            let action = draw.below(8);
            let offset = draw.below(40);
            let index = usize::try_from(offset).unwrap();
            match action {
                0..3 => {
                    let bytes = n.to_le_bytes();
                    disk.write(3, offset, &bytes);
                    expected.resize(expected.len().max(index + bytes.len()), 0);
                    expected[index..index + bytes.len()].copy_from_slice(&bytes);
                }
                3 => {
                    disk.truncate(3, offset);
                    expected.resize(index, 0);
                }
                4 => drop(disk.sync(n)),
                5 => next_sync += u64::from(disk.synced(next_sync, draw.below(3) > 0).is_some()),
                6 => assert_eq!(contents(&mut disk, 3), expected),
                _ => {}
            }
        }
        assert_eq!(contents(&mut disk, 3), expected);
    }
}

#[test]
fn a_sync_covers_only_what_was_issued_before_it() {
    let mut disk = Disk::default();
    disk.write(0, 0, b"a");
    disk.sync(1);
    disk.write(0, 1, b"b");
    disk.synced(0, true);
    disk.recover(&[]);
    assert_eq!(contents(&mut disk, 0), b"a");
}

#[test]
fn a_sync_of_a_file_covers_it_and_the_names_alone() {
    let mut disk = Disk::default();
    for (file, text) in [(3, b"a"), (4, b"b"), (NAMES_FILE, b"n")] {
        disk.write(file, 0, text);
    }
    assert_eq!(disk.sync_file(4), 0);
    disk.write(4, 1, b"later");
    disk.write(3, 1, b"c");
    assert_eq!(disk.synced(0, true), Some(0));
    // Three writes with 7 bytes remain: `a`, `later` and `c`.
    assert_eq!(disk.unsynced(), (3, 7));
    assert_eq!(contents(&mut disk, 3), b"ac");
    disk.sync_file(3);
    disk.sync_file(4);
    disk.synced(1, false);
    disk.synced(2, true);
    disk.recover(&[]);
    assert_eq!(
        [3, 4, NAMES_FILE].map(|file| contents(&mut disk, file)),
        [b"".to_vec(), b"blater".to_vec(), b"n".to_vec()]
    );
}

#[test]
fn writes_of_a_failed_sync_never_become_durable() {
    let mut disk = Disk::default();
    disk.write(0, 0, b"a");
    disk.sync(1);
    disk.synced(0, false);
    disk.write(0, 1, b"b");
    disk.sync(2);
    disk.synced(1, true);
    assert_eq!(contents(&mut disk, 0), b"ab", "the node still reads what it wrote");
    disk.recover(&[]);
    assert_eq!(contents(&mut disk, 0), b"\0b");
}

#[test]
fn syncs_are_answered_in_order() {
    let mut disk = Disk::default();
    disk.sync(1);
    disk.sync(2);
    assert_eq!(disk.synced(1, true), None);
    assert_eq!(disk.synced(0, true), Some(1));
    assert_eq!(disk.synced(0, true), None);
    assert_eq!(disk.synced(1, true), Some(2));
}

#[test]
fn a_torn_write_survives_sector_by_sector() {
    let mut disk = Disk::default();
    disk.write(0, 500, &[7; 1000]);
    assert_eq!(sectors_of(500, 1000), 3);
    disk.recover(&[Survivor { operation: 0, sector: 0, count: 1 }, Survivor { operation: 0, sector: 2, count: 1 }]);
    let bytes = contents(&mut disk, 0);
    assert_eq!(bytes.len(), 1500);
    assert!(bytes[..500].iter().all(|&byte| byte == 0));
    assert!(bytes[500..512].iter().all(|&byte| byte == 7));
    assert!(bytes[512..1024].iter().all(|&byte| byte == 0), "the middle sector is lost");
    assert!(bytes[1024..].iter().all(|&byte| byte == 7));
}

#[test]
fn a_truncate_may_be_lost_while_a_later_write_survives() {
    let mut disk = Disk::default();
    disk.write(0, 0, b"long old tail");
    disk.sync(1);
    disk.synced(0, true);
    disk.truncate(0, 4);
    disk.write(0, 4, b"!");
    assert_eq!(contents(&mut disk, 0), b"long!");
    let mut other = disk.clone();
    disk.recover(&[Survivor { operation: 1, sector: 0, count: 1 }]);
    assert_eq!(contents(&mut disk, 0), b"long!old tail");
    other.recover(&[Survivor { operation: 0, sector: 0, count: 1 }]);
    assert_eq!(contents(&mut other, 0), b"long");
}

#[test]
fn truncated_bytes_read_as_zero_when_the_file_grows() {
    let mut disk = Disk::default();
    disk.write(0, 0, &[1; 5000]);
    disk.truncate(0, 4100);
    disk.truncate(0, 4105);
    assert_eq!(contents(&mut disk, 0)[4095..], [1, 1, 1, 1, 1, 0, 0, 0, 0, 0]);
}

#[test]
fn a_fork_does_not_see_later_writes() {
    let mut disk = Disk::default();
    disk.write(0, 0, &[1; 5000]);
    let mut fork = disk.clone();
    disk.write(0, 4090, &[2; 10]);
    assert_eq!(contents(&mut fork, 0), [1; 5000]);
    assert_eq!(contents(&mut disk, 0)[4089..4101], [1, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 1]);
}
