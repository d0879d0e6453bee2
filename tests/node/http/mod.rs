//! The HTTP API and the dashboard.

mod analysis;
mod api;
mod cluster_page;
mod command;
mod console;
mod databases;
mod element_pages;
mod encoders;
mod eviction;
mod http2;
mod limits;
mod live_view;
mod manual;
mod many;
mod openapi;
mod pages;
mod prefix;
mod process;
mod readme_tour;
mod scan;
mod search;
mod sites;
mod tls;
mod upstash;
