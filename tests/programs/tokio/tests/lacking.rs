//! Code for Unix whose call raftbox lacks.

#[cfg(unix)]
#[test]
fn has_a_parent() {
    assert!(std::os::unix::process::parent_id() > 0);
}
