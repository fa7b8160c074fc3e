//! The number of cores is that of the standard library.

#[test]
fn works() {
    assert_eq!(num_cpus::get(), std::thread::available_parallelism().unwrap().get());
}
