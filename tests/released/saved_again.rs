//! Tests that `raftbox replay OLD --out NEW` saves the runs of all releases whole.
//!
//! Go programs take much longer to compile, so `tests/system/released.rs` saves their runs, and that of release 0.1.1.

use super::KEPT;
use raftbox_test_support::folder::Folder;
use raftbox_test_support::saved_again::assert_saved_whole;
use raftbox_tools::run_file::{Body, FORMAT, RunFile};
use std::fs;

#[test]
fn each_run_opens_as_before_after_it_is_saved_again() {
    for release in KEPT {
        let names = release.files(".run");
        for name in names.iter().filter(|name| !name.starts_with("go-") && *name != "register-cluster.run") {
            assert_saved_whole(&release.file(name));
        }
    }
}

#[test]
fn the_new_file_has_the_current_format_with_all_events_and_its_code() {
    let folder = Folder::new();
    for (release, name) in [(0, "leases-plan.run"), (0, "churn-causes.run"), (4, "operator-cluster.run")] {
        // The file can replace itself.
        folder.write("a.run", fs::read(KEPT[release].file(name)).unwrap());
        let (said, _) = folder.command("replay @a.run --quiet --out @a.run");
        let file = RunFile::read(&fs::read(folder.path("a.run")).unwrap()).unwrap();
        assert_eq!((file.head.raftbox_run, file.head.body), (FORMAT, Body::Events), "{name}: {said}");
        assert_eq!(file.guests()[0].sha256, file.head.header.guests[0], "{name}");
    }
}

#[test]
fn a_plan_keeps_its_unmet_expectation() {
    let folder = Folder::new();
    folder.write("wrong.toml", "for = '100ms'\n[expect]\nfacts = ['elections = 9']\n");
    assert_eq!(folder.command("run @wrong.toml --plan-only --out @plan.run").1, 1);

    let report = assert_saved_whole(folder.path("plan.run").as_ref());
    assert_eq!(report["failures"][0]["property"], "expectation", "{report}");
}
