//! Tests that the types at the root of the crate `raftbox` give the same results as the `raftbox` command.
//!
//! A new `Folder` has `guests.toml` (built-in Raft nodes that never elect a leader) and `servers.toml` (a cluster of
//! `server.wasm`, which panics). Each seed of both fails. In a command line and its output, `@` stands for the test's
//! temporary folder.
//!
//! An outcome's `broken` lists its violated properties, and its `digest` is the hash that identifies the run. A *pack*
//! is a file with a cluster's built programs.

use raftbox::{Cluster, Error, Test};
use raftbox_test_support::folder::Folder;

#[test]
fn a_cluster_of_each_kind_runs_searches_shrinks_saves_and_packs() {
    let folder = Folder::new();
    for (file, property) in [("guests.toml", "liveness"), ("servers.toml", "programs-end-well")] {
        let cluster = Cluster::open(folder.path(file)).unwrap().nodes(2).run_for("2s").without("crash");
        let outcome = cluster.run(3).unwrap();
        let (said, _) = folder.command(&format!("run @{file} --seed 3 --nodes 2 --for 2s --without crash"));
        assert!(said.contains(&outcome.digest.to_string()) && outcome.broken[0].property == property, "{said}");

        assert_eq!(cluster.search(2..6).run().unwrap().failed[&3][0], outcome.broken[0]);
        let summary = cluster.search(2..6).run_to_end().run().unwrap();
        assert_eq!((summary.seeds, summary.causes().len(), &summary.failed[&3]), (4, 1, &outcome.broken));
        let small = cluster.shrink(3, folder.path("small.toml")).unwrap().unwrap();
        assert!(!Cluster::open(folder.path("small.toml")).unwrap().run(3).unwrap().failures().is_empty());
        assert!(small.contains("nodes = 1") && small.starts_with(&format!("# It violates {property}")), "{small}");

        cluster.save(3, folder.path("3.run")).unwrap();
        let replayed = Cluster::replay(folder.path("3.run")).unwrap();
        assert_eq!((replayed.digest, replayed.broken), (outcome.digest, outcome.broken));
        cluster.pack(folder.path("a.pack")).unwrap();
        assert_eq!(Cluster::open(folder.path("a.pack")).unwrap().run(3).unwrap().digest, outcome.digest);
    }
}

#[test]
fn a_test_runs_searches_and_shrinks() {
    let folder = Folder::new();
    folder.server(&["panic: planted\n", ""]);
    let test = Test::wasm(folder.path("server.wasm")).unwrap();
    let summary = test.search(0..12).twice().run().unwrap();
    let (failed, passed) = (summary.first().unwrap(), (0..12).find(|seed| !summary.failed.contains_key(seed)).unwrap());
    assert_eq!(test.output(failed).unwrap().lines().next(), Some("panic: planted"));
    assert!(test.run(passed).unwrap().is_well() && test.shrink(passed).unwrap().is_none());
    assert!(test.shrink(failed).unwrap().unwrap().contains(&format!("--seeds {failed}")));
    test.search(passed..passed + 1).check();
}

#[test]
#[should_panic(expected = "panic: planted")]
fn check_panics_with_the_cause() {
    let folder = Folder::new();
    Cluster::open(folder.path("servers.toml")).unwrap().search(0..2).check();
}

#[test]
fn wrong_input_is_an_error_with_its_cause() {
    let calm = || Cluster::built_in("calm").unwrap();
    for (result, why) in [
        (Cluster::built_in("choas").map(drop), "did you mean chaos?"),
        (Cluster::open("/none/a.toml").map(drop), "there is no such file"),
        (Test::go("/none").map(drop), "there is no such folder"),
        (calm().run_for("soon").run(0).map(drop), "run_for"),
        (calm().without("crahs").run(0).map(drop), "did you mean crash?"),
        (calm().search(0..4).shard(0, 2).run().map(drop), "the first one is 1"),
    ] {
        let error = result.unwrap_err();
        assert!(matches!(error, Error::Input(_)) && error.to_string().contains(why), "{error:?}");
    }
}
