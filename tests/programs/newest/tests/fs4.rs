//! A lock keeps a second one away, and the disk has a size.

use fs4::FileExt;

#[test]
fn works() {
    let path = std::env::temp_dir().join("newest-fs4");
    let [first, second] = [(); 2].map(|()| std::fs::File::create(&path).unwrap());
    FileExt::lock(&first).unwrap();
    assert!(matches!(FileExt::try_lock(&second), Err(fs4::TryLockError::WouldBlock)));
    first.allocate(10_000).unwrap();
    assert_eq!(second.metadata().unwrap().len(), 10_000);
    assert!(fs4::total_space(path).unwrap() > 0);
}
