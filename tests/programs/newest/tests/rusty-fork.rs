//! proptest works with its default features.

proptest::proptest! {
    #[test]
    fn works(number: u16) {
        assert_eq!(number.to_string().parse(), Ok(number));
    }
}
