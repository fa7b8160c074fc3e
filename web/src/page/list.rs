//! A list whose items keep their elements. Each type of item would add its own copy of `For` to the page, so all lists share one type.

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
        let mut all: Vec<Item> = Vec::new();
        for item in items() {
            let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(key(&item));
            all.push((hash, Box::new(move || show(item).into_any())));
        }
        all
    }))
}

fn erased(items: Arc<dyn Fn() -> Vec<Item> + Send + Sync>) -> AnyView {
    view! { <For each=move || items() key=|item| item.0 children=|item| item.1() /> }.into_any()
}
