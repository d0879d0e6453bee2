//! Settings and the files that they name.

mod loading;
