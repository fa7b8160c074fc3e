//! Renders a list that changes, and keeps the DOM elements of the items that stay.
//!
//! Leptos has `For` for this, but each type of item would add its own copy of `For` to the page's WebAssembly. So
//! [`keyed`] erases the types, and all lists share one copy.

use leptos::prelude::*;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher, Hash};
use std::sync::Arc;

/// The hash of an item's key, and the function that makes its view.
type Item = (u64, Box<dyn FnOnce() -> AnyView + Send>);

/// Shows each item. Its view stays for as long as the list has an item with its key.
pub(super) fn keyed<T: Send + 'static, K: Hash + 'static, V: IntoView + 'static>(
    items: impl Fn() -> Vec<T> + Send + Sync + 'static,
    key: fn(&T) -> K,
    show: impl Fn(T) -> V + Copy + Send + Sync + 'static,
) -> AnyView {
    erased(Arc::new(move || {
        let mut erased_items: Vec<Item> = Vec::new();
        for item in items() {
            let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(key(&item));
            erased_items.push((hash, Box::new(move || show(item).into_any())));
        }
        erased_items
    }))
}

fn erased(items: Arc<dyn Fn() -> Vec<Item> + Send + Sync>) -> AnyView {
    view! { <For each=move || items() key=|(hash, _)| *hash children=|(_, make_view): Item| make_view() /> }.into_any()
}
