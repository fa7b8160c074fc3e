//! The root certificates of the machine. `roots.edits` adds this file to the crates that load them.

use crate::raftbox_pki::CertificateDer;
use crate::raftbox_pki::pem::PemObject as _;

/// Clients refuse to start without a root. This one has signed nothing, and its key was never stored.
const ROOT: &[u8] = b"-----BEGIN CERTIFICATE-----
MIIBGTCBzKADAgECAhQTV4dEjVeG0z4IS0E+n2WSN0qwXDAFBgMrZXAwEjEQMA4G
A1UEAwwHcmFmdGJveDAgFw0yNzAxMDExNzQzMjlaGA8yMTI2MTIwODE3NDMyOVow
EjEQMA4GA1UEAwwHcmFmdGJveDAqMAUGAytlcAMhAPpOYIEbQ1Pb89LWVlQb8Se3
FVULKojSz8S/GSb364XJozIwMDAPBgNVHRMBAf8EBTADAQH/MB0GA1UdDgQWBBQ3
S09VyknOS2UpYKorOhZw+tBPlzAFBgMrZXADQQCJR4P1zV0nXPeRv4iFEr8CjSDo
3NkPssE8zQ1bC36699zZWFqe+2hFDE3Jt6mllqozrQUsR+pbjWnXrgQVqBQI
-----END CERTIFICATE-----";

/// Returns the certificates in the file that `SSL_CERT_FILE` names, or else the one above.
pub(crate) fn load() -> Vec<CertificateDer<'static>> {
    let named = std::env::var_os("SSL_CERT_FILE").map(|file| std::fs::read(file).unwrap_or_default());
    CertificateDer::pem_slice_iter(named.as_deref().unwrap_or(ROOT)).flatten().collect()
}
