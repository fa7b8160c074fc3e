//! A list of assertions for the SDK of Antithesis. Each assertion adds itself before `main`.

use std::sync::Mutex;

pub struct Catalog<T: 'static>(Mutex<Vec<&'static T>>);

impl<T> Catalog<T> {
    pub const fn new() -> Self {
        Self(Mutex::new(Vec::new()))
    }

    pub fn add(&self, item: &'static T) {
        self.0.lock().expect("nothing panics with this lock").push(item);
    }

    pub fn iter(&self) -> std::vec::IntoIter<&'static T> {
        self.0.lock().expect("nothing panics with this lock").clone().into_iter()
    }
}

#[doc(hidden)]
#[macro_export]
macro_rules! raftbox_register {
    ($catalog:ident, $item:ident) => {
        const _: () = {
            extern "C" fn add() {
                $crate::assert::$catalog.add(&$item);
            }
            #[used]
            #[unsafe(link_section = ".init_array")]
            static ADD: extern "C" fn() = add;
        };
    };
}
