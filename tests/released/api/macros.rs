//! Defines `released!`, which turns a list of published items into code that compiles only while they keep their types.
//!
//! `../api.rs` describes the notation of the lists. For example, `fn hash(bytes: &[u8]) -> u64;` becomes a function
//! with that signature, which passes its arguments to the real `hash`. None of this code runs.
//!
//! A plain call would also accept a changed type, such as `&Vec<u8>` for `&[u8]`, through a coercion. So the checks
//! wrap values in tuples and types in `PhantomData`, whose contents Rust does not coerce.

use std::marker::PhantomData;

/// Implements each trait with only its required items.
#[derive(Clone)]
pub(super) struct Minimal;

/// Implements each trait with all of its items.
#[derive(Clone)]
pub(super) struct Complete;

/// Returns the exact type of a value.
pub(super) const fn type_of<T>(_: &T) -> PhantomData<T> {
    PhantomData
}

/// A function with exactly these parameters and this result.
pub(super) trait Signature<Parameters, Output> {
    fn forward(self, arguments: Parameters) -> (Output,);
}

macro_rules! signatures {
    ($($first:ident $($rest:ident)*)?) => {
        impl<Function, Output, $($first, $($rest),*)?> Signature<($($first, $($rest),*)?), Output> for Function
        where
            Function: FnOnce($($first, $($rest),*)?) -> Output,
        {
            fn forward(self, _: ($($first, $($rest),*)?)) -> (Output,) {
                unreachable!()
            }
        }
        $(signatures!($($rest)*);)?
    };
}

// Implements `Signature` for functions with 0 to 8 parameters.
signatures!(A B C D E F G H);

/// Checks the items of modules.
macro_rules! released {
    ($(mod $($path:ident)::+ { $($items:tt)* })*) => {$(
        const _: () = {
            #[allow(unused_imports, reason = "not every module has each kind of item")]
            use {$crate::api::macros::*, $($path)::+::{self as module, *}, std::marker::PhantomData};
            items!($($items)*);
        };
    )*};
}

/// Checks the items of `module`, one after the other.
macro_rules! items {
    () => {};
    (use $name:ident; $($rest:tt)*) => {
        #[allow(unused_imports, reason = "the import is the check")]
        use module::$name as _;
        items!($($rest)*);
    };
    (fn $name:ident $([$($generics:tt)*])? ($($parameters:tt)*) $(-> $output:ty)?; $($rest:tt)*) => {
        function!(module::$name, fn $name $([$($generics)*])? ($($parameters)*) $(-> $output)?);
        items!($($rest)*);
    };
    (const fn $name:ident ($($parameters:tt)*) $(-> $output:ty)?; $($rest:tt)*) => {
        function!(module::$name, const $name ($($parameters)*) $(-> $output)?);
        items!($($rest)*);
    };
    (const $($name:ident),+: $type:ty; $($rest:tt)*) => {
        $(const _: PhantomData<$type> = type_of(&module::$name);)+
        items!($($rest)*);
    };
    (type $([$($generics:tt)*])? $name:ident $(<$($argument:tt),*>)? = $type:ty; $($rest:tt)*) => {
        const _: () = {
            fn same<$($($generics)*)?>(marker: PhantomData<module::$name<$($($argument),*)?>>) -> PhantomData<$type> {
                marker
            }
        };
        items!($($rest)*);
    };
    (struct $([$($generics:tt)*])? $name:ident $(<$($argument:tt),*>)? { $($fields:tt)* } $($rest:tt)*) => {
        const _: () = {
            fn fields<$($($generics)*)?>(value: module::$name<$($($argument),*)?>) {
                fields!(value, $name [] $($fields)*);
            }
        };
        items!($($rest)*);
    };
    (enum $([$($generics:tt)*])? $name:ident $(<$($argument:tt),*>)? { $($variants:tt)* } $($rest:tt)*) => {
        const _: () = {
            fn variants<$($($generics)*)?>(value: module::$name<$($($argument),*)?>) {
                variants!(value, $name [] $($variants)*);
            }
        };
        items!($($rest)*);
    };
    (impl [$($generics:tt)*] $type:ty $(: $($bound:path),+)? { $($members:tt)* } $($rest:tt)*) => {
        const _: () = {
            fn traits<$($generics)*>(value: $type) -> impl Sized $($(+ $bound)+)? {
                value
            }
            inherent!([$($generics)*] $type; $($members)*);
        };
        items!($($rest)*);
    };
    (impl $($rest:tt)*) => {
        items!(impl [] $($rest)*);
    };
    (
        trait $([$($generics:tt)*])? $name:ident $(<$($argument:tt),*>)? { $($required:tt)* }
        provided { $($provided:tt)* } $($rest:tt)*
    ) => {
        impl<$($($generics)*)?> module::$name<$($($argument),*)?> for Minimal {
            stubs!($($required)*);
        }
        impl<$($($generics)*)?> module::$name<$($($argument),*)?> for Complete {
            stubs!($($required)* $($provided)*);
        }
        items!($($rest)*);
    };
}

/// Checks the type of each field. The brackets collect the names so far. The final pattern lists them without `..`, so
/// a new field is an error.
macro_rules! fields {
    ($value:ident, $name:ident $seen:tt ..) => {};
    ($value:ident, $name:ident [$($seen:tt)*]) => {
        let $name { $($seen: _),* } = $value;
    };
    ($value:ident, $name:ident [$($seen:tt)*] $field:tt: $type:ty $(, $($rest:tt)*)?) => {
        let _: PhantomData<$type> = type_of(&$value.$field);
        fields!($value, $name [$($seen)* $field] $($($rest)*)?);
    };
}

/// Checks the fields of each variant. The brackets collect a pattern for each variant so far. Together they must be
/// exhaustive, so a new variant is an error unless the list ends in `..`.
macro_rules! variants {
    ($value:ident, $name:ident [$($seen:pat,)*] ..) => {
        variants!($value, $name [$($seen,)* _,]);
    };
    ($value:ident, $name:ident [$($seen:pat,)*]) => {
        let ($($seen)|*) = $value;
    };
    ($value:ident, $name:ident [$($seen:tt)*] $variant:ident $(, $($rest:tt)*)?) => {
        variants!($value, $name [$($seen)* $name::$variant,] $($($rest)*)?);
    };
    ($value:ident, $name:ident [$($seen:tt)*] $variant:ident($($type:ty),*) $(, $($rest:tt)*)?) => {
        let _: fn($($type),*) -> _ = $name::$variant;
        variants!($value, $name [$($seen)* $name::$variant(..),] $($($rest)*)?);
    };
    ($value:ident, $name:ident [$($seen:tt)*] $variant:ident { $($field:ident: $type:ty),* } $(, $($rest:tt)*)?) => {
        if let $name::$variant { $($field),* } = &$value {
            $(let _: PhantomData<$type> = type_of($field);)*
        }
        variants!($value, $name [$($seen)* $name::$variant { .. },] $($($rest)*)?);
    };
}

/// Puts the checks of methods on a wrapper of their type, so that `&self` lends its lifetime to results as usual.
macro_rules! inherent {
    ($generics:tt $owner:ty;) => {};
    ([$($generics:tt)*] $owner:ty; $($members:tt)+) => {
        struct Wrapper<T>(T);
        impl<$($generics)*> Wrapper<$owner> {
            members!($owner; $($members)+);
        }
    };
}

/// Checks the methods and constants of a type.
macro_rules! members {
    ($owner:ty;) => {};
    ($owner:ty; fn $name:ident $([$($generics:tt)*])? ($($parameters:tt)*) $(-> $output:ty)?; $($rest:tt)*) => {
        function!(<$owner>::$name, fn $name $([$($generics)*])? ($($parameters)*) $(-> $output)?);
        members!($owner; $($rest)*);
    };
    ($owner:ty; const fn $name:ident ($($parameters:tt)*) $(-> $output:ty)?; $($rest:tt)*) => {
        function!(<$owner>::$name, const $name ($($parameters)*) $(-> $output)?);
        members!($owner; $($rest)*);
    };
    ($owner:ty; const $name:ident: $type:ty; $($rest:tt)*) => {
        const $name: PhantomData<$type> = type_of(&<$owner>::$name);
        members!($owner; $($rest)*);
    };
}

/// Defines a function with the released signature that calls today's function.
macro_rules! function {
    ($today:expr, $kind:tt $name:ident $([$($generics:tt)*])? ($($parameters:tt)*)) => {
        function!($today, $kind $name $([$($generics)*])? ($($parameters)*) -> ());
    };
    ($today:expr, fn $name:ident [$($generics:tt)*] ($($parameters:tt)*) -> $output:ty) => {
        fn $name<$($generics)*>($($parameters)*) -> ($output,) {
            call!(exactly $today, $($parameters)*)
        }
    };
    ($today:expr, fn $name:ident ($($parameters:tt)*) -> $output:ty) => {
        fn $name($($parameters)*) -> ($output,) {
            // The compiler cannot infer this type if the function has become generic.
            let _ = $today;
            call!(exactly $today, $($parameters)*)
        }
    };
    ($today:expr, const $name:ident ($($parameters:tt)*) -> $output:ty) => {
        const fn $name($($parameters)*) -> $output {
            call!(directly $today, $($parameters)*)
        }
    };
}

/// Passes parameters on to a function. Only a direct call is allowed in a `const fn`.
macro_rules! call {
    (directly $today:expr; $($argument:expr),*) => { $today($($argument),*) };
    (exactly $today:expr; $($argument:expr),*) => {{
        let arguments = ($($argument,)*);
        Signature::forward($today, arguments)
    }};
    ($how:tt $today:expr, $($name:ident: $type:ty),*) => { call!($how $today; $($name),*) };
    ($how:tt $today:expr, &mut $self:ident $(, $name:ident: $type:ty)*) => { call!($how $today; &mut $self.0 $(, $name)*) };
    ($how:tt $today:expr, &$self:ident $(, $name:ident: $type:ty)*) => { call!($how $today; &$self.0 $(, $name)*) };
    ($how:tt $today:expr, $self:ident $(, $name:ident: $type:ty)*) => { call!($how $today; $self.0 $(, $name)*) };
}

/// Implements the items of a trait.
macro_rules! stubs {
    () => {};
    (fn $name:ident $([$($generics:tt)*])? ($($parameters:tt)*) $(-> $output:ty)?; $($rest:tt)*) => {
        fn $name<$($($generics)*)?>($($parameters)*) $(-> $output)? {
            unreachable!()
        }
        stubs!($($rest)*);
    };
    ($item:item $($rest:tt)*) => {
        $item
        stubs!($($rest)*);
    };
}
