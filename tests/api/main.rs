//! Goal: a program that was written for the last release still compiles. Nothing here runs.
//!
//! `generate.py` writes `released.rs` from the last release, with one line for each public item. If a line fails to
//! compile, undo the change of the item: an enum, a struct with only public fields and an array must not grow.
//! A `_` stands for a type that has no public name, and `where [..]` declares generic parameters.

#![cfg(test)]
#![allow(dead_code, unused_imports, reason = "the code only has to compile")]
#![allow(clippy::extra_unused_lifetimes, clippy::needless_arbitrary_self_type, reason = "generated code")]

/// An expression of any type.
fn any<T>() -> T {
    unreachable!("the code only has to compile")
}

/// Compiles statements in a function of their own, which has these generic parameters.
macro_rules! compiles {
    ($([$($generics:tt)*])? { $($body:tt)* }) => {
        const _: () = {
            async fn check<$($($generics)*)?>() { $($body)* }
        };
    };
}

/// Matches an enum without a wildcard, and builds each variant.
macro_rules! variants {
    ($(where [$($generics:tt)*])? $enum:ty: $(
        $variant:ident $(($($item:ty),*))? $({ $($field:ident: $type:ty),* })?
    ),*) => {
        compiles!($([$($generics)*])? {
            type Enum<T> = T;
            match $crate::any::<$enum>() { $(Enum::<$enum>::$variant { .. } => {})* }
            $(let _ = Enum::<$enum>::$variant $(($($crate::any::<$item>()),*))?
                $({ $($field: $crate::any::<$type>()),* })?;)*
        });
    };
}

/// Builds a struct from all of its fields.
macro_rules! literal {
    ($(where [$($generics:tt)*])? $struct:ty: $($field:tt: $type:ty),*) => {
        compiles!($([$($generics)*])? {
            type Struct<T> = T;
            let _ = Struct::<$struct> { $($field: $crate::any::<$type>()),* };
        });
    };
}

/// Reads the public fields of a struct that has private ones too.
macro_rules! fields {
    ($(where [$($generics:tt)*])? $struct:ty: $($field:tt: $type:ty),*) => {
        compiles!($([$($generics)*])? { $(let _: &$type = &$crate::any::<$struct>().$field;)* });
    };
}

/// Requires that a type implements these traits.
macro_rules! implements {
    ($(where [$($generics:tt)*])? $type:ty: $($traits:tt)*) => {
        compiles!($([$($generics)*])? {
            fn require<T: $($traits)*>() {}
            require::<$type>();
        });
    };
}

/// Requires the type of a constant, which includes the length of an array.
macro_rules! constant {
    ($constant:path: $type:ty) => {
        compiles!({
            let _: &$type = &$constant;
        });
    };
}

/// Calls a function with arguments of these types, and requires the type of its result.
macro_rules! call {
    ($(where [$($generics:tt)*])? $function:expr, ($($argument:ty),*) $(.$await:tt)? -> $result:ty) => {
        compiles!($([$($generics)*])? {
            let _result: $result = $function($($crate::any::<$argument>()),*)$(.$await)?;
        });
    };
}

mod released;
