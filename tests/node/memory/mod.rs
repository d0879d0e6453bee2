//! The memory of a node: the budget for clients, defragmentation, and the limit of its control group.

mod allocator;
mod budget;
mod ceiling;
mod charges;
mod extremes;
mod http2;
mod jobs;
mod limit;
mod long_values;
mod probe;
mod release;
mod repeats;
mod resize;
mod watch;
