//! Fixed cases that the simulated machine of an earlier release gets wrong, and today's gets right. They also show that
//! the model of Linux can detect a mistake.
//!
//! A case is a list of boots. Each has file system calls, and ends with a `Crash` of the machine or a `Kill` of the
//! program. A `Promise` is a guarantee of Linux, and a `Loss` is a kind of change that a crash may undo.
//!
//! `case.rs` defines the calls. Most take a descriptor or a mapping first:
//!
//! - `Open(1, 0, flag, mode)` opens path 0 as descriptor 1. The path `FILES` is the folder of path 0.
//! - `Write(0, 4, 1, 2)` writes through descriptor 0, at observed byte 4 (the start of page 1), 1 byte with the value
//!   2.
//! - `Map(0, 0, 0)` maps descriptor 0 as mapping 0, from page 0 on.
//! - `Store(0, 0, Some(1))` stores 1 through mapping 0 at byte 0. `None` stores the current value again.
//! - `Fail` makes the next sync fail, and `Room` asks for the free space.

use super::case::Boot::{Crash, Kill};
use super::case::Call::{
    Allocate, Chmod, Close, Fail, Map, Open, Remove, Room, Store, Sync, SyncFolder, SyncMapped, Truncate, Unmap, Write,
};
use super::case::{Boot, Call, Case, FILES, Flag, PAGE, SPARSE};
use super::model::{Loss, Promise};
use super::run::judge;
use raftbox_programs::compat::Version;

/// The number of seeds in which a crash keeps some unsynced writes.
const SEEDS: usize = 12;
const OPEN: Call = Open(0, 0, Flag::Plain, 0o700);
/// Creates a file with a durable name.
const CREATE: [Call; 2] = [OPEN, SyncFolder(FILES)];

/// Returns these calls after those that create a file.
fn on_file(calls: &[Call]) -> Vec<Call> {
    [&CREATE, calls].concat()
}

/// Returns these calls after those that create a file, map it, and store to it.
fn on_mapping(calls: &[Call]) -> Vec<Call> {
    [&on_file(&[Truncate(0, 2 * PAGE), Map(0, 0, 0), Store(0, 0, Some(1))]), calls].concat()
}

/// Runs a boot with several seeds, and returns all broken promises and all losses. `has_survivors` says whether some
/// unsynced writes survive a crash.
fn findings(boot: &Boot, has_survivors: bool, version: Version) -> (Vec<(Promise, String)>, Vec<Loss>) {
    let boots = vec![boot.clone(), Crash(vec![OPEN, Sync(0)])];
    let case = Case { home: "tmp", boots, has_survivors, has_stale_cache: true };
    let all = (0..if has_survivors { SEEDS as u64 } else { 2 }).map(|seed| judge(&case, seed, version));
    let (broken, losses): (Vec<_>, Vec<_>) = all.map(|findings| (findings.broken, findings.losses)).unzip();
    (broken.into_iter().flatten().collect(), losses.into_iter().flatten().collect())
}

#[test]
fn promises_that_an_earlier_machine_breaks_are_kept() {
    let (write, again) = (Write(0, 0, 1, 1), [Fail, SyncMapped(0, 0..1), Store(0, 0, None)]);
    let stored_again = |calls: &[Call]| on_mapping(&[&again, calls].concat());
    let second = Open(1, 0, Flag::Plain, 0o700);
    let cases = [
        // Each open descriptor reports a failed sync once, and so does a mapping.
        (Promise::Result, Crash(on_file(&[second, Write(1, 0, 1, 1), Fail, Sync(0), Sync(1), Sync(1), Sync(0)]))),
        (Promise::Result, Crash(on_mapping(&[Open(1, 0, Flag::Plain, 0), Fail, Sync(1), SyncMapped(0, 0..1)]))),
        // A hole takes no space.
        (Promise::Result, Crash(on_file(&[Truncate(0, SPARSE)]))),
        (Promise::Room, Crash(on_file(&[Truncate(0, SPARSE / 2), Sync(0), Truncate(0, 0)]))),
        // A removed file frees its space when it is closed.
        (Promise::Room, Crash(on_file(&[Allocate(0), Remove(0), Close(0), Room]))),
        // The modification time survives a crash after `fsync`, and any kill.
        (Promise::Time, Crash(on_file(&[write.clone(), Sync(0)]))),
        (Promise::Time, Kill(on_file(&[]))),
        // With `O_APPEND`, even `pwrite` appends.
        (Promise::Data, Kill(vec![Open(0, 0, Flag::Append, 0o700), write.clone(), Write(0, 0, 1, 2)])),
        // After a failed sync, a store or a write makes the whole page dirty again, even if it changes no value.
        (Promise::Data, Crash(stored_again(&[SyncMapped(0, 0..1)]))),
        (Promise::Data, Crash(stored_again(&[Unmap(0), Sync(0)]))),
        (Promise::Data, Kill(stored_again(&[]))),
        (Promise::Data, Crash(on_file(&[Truncate(0, 0), write, Fail, Sync(0), Write(0, 1, 1, 2), Sync(0)]))),
        // If a new file survives without a sync, it has the mode that it was created with.
        (Promise::Rights, Crash(vec![OPEN])),
    ];
    for (promise, boot) in cases {
        let broken = |version| findings(&boot, promise == Promise::Rights, version).0;
        assert!(broken(Version::V0_1_3).iter().any(|(broken, _)| *broken == promise), "{promise:?} in {boot:?}");
        assert_eq!(broken(Version::CURRENT), [], "{boot:?}");
    }
}

#[test]
fn a_new_file_keeps_the_rights_that_were_synced() {
    assert_eq!(findings(&Crash(vec![OPEN, Chmod(0, 0o750), Sync(0)]), true, Version::CURRENT).0, []);
}

#[test]
fn a_crash_takes_what_an_earlier_machine_always_keeps() {
    let beside = Write(0, 4, 1, 2);
    let synced_write = |flag| Crash(on_file(&[Open(1, 0, flag, 0), beside.clone(), Write(1, 0, 1, 3)]));
    let cases = [
        (Loss::NameOfSyncedFile, Crash(vec![OPEN, Sync(0)])),
        (Loss::BesideMappedSync, Crash(on_mapping(&[beside.clone(), SyncMapped(0, 0..1)]))),
        (Loss::BesideSyncedWrite, synced_write(Flag::DataSync)),
        (Loss::BesideSyncedWrite, synced_write(Flag::Sync)),
    ];
    for (loss, boot) in cases {
        assert!(!findings(&boot, false, Version::V0_1_3).1.contains(&loss), "{loss:?} in {boot:?}");
        let (broken, losses) = findings(&boot, false, Version::CURRENT);
        assert!(broken.is_empty() && losses.contains(&loss), "{broken:?} and {losses:?} in {boot:?}");
        // If unsynced writes can survive, the loss must not happen in nearly every seed.
        let losses = findings(&boot, true, Version::CURRENT).1;
        assert!(losses.iter().filter(|other| **other == loss).count() < SEEDS - 1, "{loss:?} is certain in {boot:?}");
    }
}

#[test]
fn a_restart_keeps_the_files_below_var() {
    let boots = vec![Kill(vec![OPEN, Sync(0)])];
    let case = Case { home: "var", boots, has_survivors: false, has_stale_cache: false };
    assert!(!judge(&case, 0, Version::V0_1_6).broken.is_empty());
    assert!(judge(&case, 0, Version::CURRENT).broken.is_empty());
}
