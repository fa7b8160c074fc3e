//! The machine has a root certificate.

#[test]
fn works() {
    assert!(!rustls_native_certs::load_native_certs().unwrap().is_empty());
}
