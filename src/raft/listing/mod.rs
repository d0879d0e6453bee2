//! Pages of keys: in the order of the store's slots (`scan`), or in the order of their names (`order`).

mod changes;
mod index;
mod indexes;
mod listings;
mod order;
mod scan;
#[cfg(test)]
mod tests;

pub(crate) use listings::Listings;
