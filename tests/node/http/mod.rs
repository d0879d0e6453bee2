//! The HTTP API and the dashboard.

mod api;
mod command;
mod databases;
mod element_pages;
mod http2;
mod limits;
mod manual;
mod many;
mod openapi;
mod pages;
mod readme_tour;
mod scan;
mod sites;
mod tls;
