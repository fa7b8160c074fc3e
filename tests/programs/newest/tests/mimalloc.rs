//! A thread frees the memory of another.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[test]
fn works() {
    assert_eq!(std::thread::spawn(|| vec![7; 100_000]).join().unwrap().pop(), Some(7));
}
