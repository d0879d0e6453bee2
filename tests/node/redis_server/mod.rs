//! The program under the name `redis-server`.

mod access;
mod acl_save;
mod announce;
mod archives;
mod bundle;
mod clients;
mod clock;
mod commands;
mod data;
mod directives;
mod dumps;
mod flags;
mod histories;
mod loading;
mod narrowed;
mod other_images;
mod outdated;
mod process_list;
mod reload;
mod replies;
mod rewinds;
mod scripts;
pub(crate) mod server;
mod sizes;
mod temporary;
mod upgrade;
mod users;
